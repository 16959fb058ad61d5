# A writable folder starts with the project's files.
services:
  app:
    image: probe:1
    command: [probe, 'cat /data/prices.csv; writable /data']
    volumes: ["./data:/data"]
