# Ports and other services add no variables, and the image's PORT stays.
services:
  app:
    image: probe-defaults:1
    ports: ["18022:22", "18030:3000"]
    depends_on: [redis]
  redis:
    image: probe:1
    command: [probe, 'env | cut -d= -f1 | sort | xargs']
    expose: [6379]
