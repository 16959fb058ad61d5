env: { API_TOKEN: example token }
