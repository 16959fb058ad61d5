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
        - sleep 3; serve 80 rows; touch /tmp/up
      Image: probe-health:1
    output:
      - done
    state: running
