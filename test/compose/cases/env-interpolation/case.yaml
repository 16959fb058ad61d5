env: { SET: value, EMPTY: "" }
