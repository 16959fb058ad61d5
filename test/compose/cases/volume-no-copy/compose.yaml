# With nocopy, a new volume stays empty.
services:
  app:
    image: probe:1
    command: [probe, 'ls -A /seed | wc -l']
    volumes:
      - { type: volume, source: data, target: /seed, volume: { nocopy: true } }
volumes: { data: {} }
