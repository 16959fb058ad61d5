started:
  client:
    engine:
      Command:
        - probe
        - fetch database; fetch db.shop.internal; fetch-once console
      Image: probe:1
    output:
      - "database: rows"
      - "db.shop.internal: rows"
      - unreachable
      - done
    state: running
  db:
    engine:
      Command:
        - probe
        - serve 80 rows
      Image: probe:1
    output:
      - done
    state: running
