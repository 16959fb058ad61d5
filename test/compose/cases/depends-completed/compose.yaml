# One-shot services run in order, and once each.
services:
  schema:
    image: probe:1
    command: [sh, -c, sleep 2; echo schema >> /data/log]
    restart: "no"
    volumes: ["data:/data"]
  rows:
    image: probe:1
    command: [sh, -c, echo rows >> /data/log; cat /data/log]
    volumes: ["data:/data"]
    depends_on:
      schema: { condition: service_completed_successfully }
  app:
    image: probe:1
    command: [probe, 'cat /data/log']
    volumes: ["data:/data"]
    depends_on:
      rows: { condition: service_completed_successfully }
volumes: { data: {} }
