# volumes_from mounts the volumes of another service.
services:
  writer:
    image: probe:1
    command: [probe, 'echo hello > /data/new; mv /data/new /data/note']
    volumes: ["data:/data"]
  backup:
    image: probe:1
    command: [probe, 'retry cat /data/note']
    volumes_from: [writer]
volumes: { data: {} }
