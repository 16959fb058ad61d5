started:
  client:
    engine:
      Command:
        - probe
        - fetch-once db
      Image: probe:1
    output:
      - rows
      - done
    state: running
  db:
    engine:
      Command:
        - probe
        - sleep 3; serve 80 rows
      Image: probe:1
    output:
      - done
    state: running
