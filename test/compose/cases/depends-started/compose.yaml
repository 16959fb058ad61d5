# A dependency only has to start, even if it never becomes healthy.
services:
  db:
    image: probe:1
    command: [probe, 'serve 80 rows']
    healthcheck: { test: [CMD, "false"], interval: 10s, retries: 1 }
  client:
    image: probe:1
    command: [probe, 'fetch db']
    depends_on: [db]
