# A per-site project keeps its network, its files and its start order.
services:
  migrate:
    image: probe:1
    command: [cp, /schema.sql, /data/schema]
    volumes: ["data:/data", "./schema.sql:/schema.sql:ro"]
  db:
    image: probe:1
    command: [probe, 'cat /data/schema; serve 80 "rows of $$REGION"']
    environment: { REGION: "${REGION:?}" }
    volumes: ["data:/data"]
    depends_on:
      migrate: { condition: service_completed_successfully }
  till:
    image: probe:1
    command: [probe, 'fetch db']
volumes: { data: {} }
