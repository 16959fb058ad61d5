# Files merge in order, mounts merge by target, and the override file is not read.
services:
  app:
    image: probe:1
    command: [probe, 'cat /etc/app.conf']
    environment: { WHERE: base }
    volumes: ["./base.conf:/etc/app.conf:ro"]
