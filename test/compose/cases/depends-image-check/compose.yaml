# The health check of the image counts, with options from the file.
services:
  db:
    image: probe-health:1
    command: [probe, 'sleep 3; serve 80 rows; touch /tmp/up']
    healthcheck: { disable: false, timeout: 10s }
  client:
    image: probe:1
    command: [probe, 'fetch-once db']
    depends_on:
      db: { condition: service_healthy }
