# A program is restarted even after it exits with 0.
services:
  always:
    image: probe:1
    command: [probe, 'test -e /data/always || exec touch /data/always; echo second run']
    restart: always
    volumes: ["data:/data"]
  unless-stopped:
    image: probe:1
    command: [probe, 'test -e /data/unless || exec touch /data/unless; echo second run']
    restart: unless-stopped
    volumes: ["data:/data"]
volumes: { data: {} }
