started:
  client:
    engine:
      Command:
        - probe
        - fetch order_db; fetch shop-orders; fetch orders-host; fetch legacy
      Image: probe:1
    output:
      - "order_db: rows"
      - "shop-orders: rows"
      - "orders-host: rows"
      - "legacy: rows"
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
