# A single file arrives even if its mount is not marked read-only.
services:
  app:
    image: probe:1
    command: [probe, 'cat /etc/app.conf']
    volumes: ["./app.conf:/etc/app.conf"]
