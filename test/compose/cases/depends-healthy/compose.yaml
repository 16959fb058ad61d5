# The client starts only after the health check of its database has passed.
services:
  db:
    image: probe:1
    command: [probe, 'sleep 3; serve 80 rows']
    healthcheck: { test: "wget -qO- http://db/", interval: 2s, retries: 99 }
  client:
    image: probe:1
    command: [probe, 'fetch-once db']
    depends_on:
      db: { condition: service_healthy }
