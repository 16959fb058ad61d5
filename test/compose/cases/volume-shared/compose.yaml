# Two services share a volume, which is read-only for one of them.
services:
  writer:
    image: probe:1
    command: [probe, 'echo hello > /data/new; mv /data/new /data/note']
    volumes: ["data:/data"]
  reader:
    image: probe:1
    command: [probe, 'retry cat /data/note; writable /data']
    volumes: ["data:/data:ro"]
volumes: { data: {} }
