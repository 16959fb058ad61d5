started:
  client:
    engine:
      Command:
        - probe
        - fetch db
      Image: probe:1
    output:
      - "db: rows"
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
