# Only a tmpfs is writable in a read-only container.
services:
  app:
    image: probe:1
    command: [probe, 'writable /etc; writable /run']
    read_only: true
    tmpfs: /run
