# Paths are relative to the first file.
services:
  app:
    environment: { WHERE: shop }
    volumes: ["./shop.conf:/etc/app.conf:ro"]
