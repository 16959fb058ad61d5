started:
  client:
    engine:
      Command:
        - probe
        - |
          fetch net-derived-names-order_db-1
          for name in order_db net-derived-names-order_db-1 orders orders-host; do
            fetch $name.net-derived-names_default
          done
      Image: probe:1
    output:
      - "net-derived-names-order_db-1: rows"
      - "order_db.net-derived-names_default: rows"
      - "net-derived-names-order_db-1.net-derived-names_default: rows"
      - "orders.net-derived-names_default: rows"
      - "orders-host.net-derived-names_default: rows"
      - done
    state: running
  order-db:
    engine:
      Command:
        - probe
        - serve 80 rows
      Hostname: orders-host
      Image: probe:1
    output:
      - done
    state: running
