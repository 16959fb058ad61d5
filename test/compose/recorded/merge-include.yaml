started:
  client:
    engine:
      Command:
        - probe
        - fetch db
      Image: probe:1
    output:
      - "db: sales from the db folder"
      - done
    state: running
  db:
    engine:
      Command:
        - probe
        - serve 80 "sales $(cat /db.conf)"
      Image: probe:1
    output:
      - done
    state: running
