started:
  app:
    engine:
      Command:
        - probe
        - fetch db
      Env:
        - REVISION=1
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
updated:
  app:
    engine:
      Command:
        - probe
        - fetch db
      Env:
        - REVISION=2
      Image: probe:1
    output:
      - "db: rows"
      - done
    restarted: true
    state: running
  db:
    engine:
      Command:
        - probe
        - serve 80 rows
      Image: probe:1
    output:
      - done
    restarted: false
    state: running
