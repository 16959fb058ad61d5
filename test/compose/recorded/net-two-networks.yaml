started:
  api:
    engine:
      Command:
        - probe
        - fetch db; fetch web
      Image: probe:1
    output:
      - "db: rows"
      - "web: page"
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
  web:
    engine:
      Command:
        - probe
        - serve 80 page
      Image: probe:1
    output:
      - done
    state: running
