started:
  db:
    engine:
      Command:
        - probe
        - cat /data/schema; serve 80 "rows of $REGION"
      Env:
        - REGION=east
      Image: probe:1
    output:
      - create table sales (id int);
      - done
    state: running
  migrate:
    engine:
      Command:
        - cp
        - /schema.sql
        - /data/schema
      Image: probe:1
    output: []
    state: exited with 0
  till:
    engine:
      Command:
        - probe
        - fetch db
      Image: probe:1
    output:
      - "db: rows of east"
      - done
    state: running
