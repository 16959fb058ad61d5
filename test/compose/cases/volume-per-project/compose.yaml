# The volume "data", which other projects fill, is empty in this one.
services:
  app:
    image: probe:1
    command: [probe, 'ls -A /data | wc -l; stat -c "%a %u:%g" /data']
    volumes: ["data:/data"]
volumes: { data: {} }
