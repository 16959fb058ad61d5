env: { B: shell }
