# The names of containers resolve, and so does each name with that of its network.
services:
  order_db:
    image: probe:1
    command: [probe, 'serve 80 rows']
    hostname: orders-host
    networks:
      default: { aliases: [orders] }
  client:
    image: probe:1
    command:
      - probe
      - |
        fetch ${COMPOSE_PROJECT_NAME}-order_db-1
        for name in order_db ${COMPOSE_PROJECT_NAME}-order_db-1 orders orders-host; do
          fetch $$name.${COMPOSE_PROJECT_NAME}_default
        done
