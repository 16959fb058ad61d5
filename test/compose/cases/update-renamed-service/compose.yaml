# A service that is no longer listed is removed, and its volume stays.
services:
  old:
    image: probe:1
    command: [probe, 'echo from old > /data/note']
    volumes: ["data:/data"]
volumes: { data: {} }
