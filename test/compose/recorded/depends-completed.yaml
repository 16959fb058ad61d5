started:
  app:
    engine:
      Command:
        - probe
        - cat /data/log
      Image: probe:1
    output:
      - schema
      - rows
      - done
    state: running
  rows:
    engine:
      Command:
        - sh
        - -c
        - echo rows >> /data/log; cat /data/log
      Image: probe:1
    output:
      - schema
      - rows
    state: exited with 0
  schema:
    engine:
      Command:
        - sh
        - -c
        - sleep 2; echo schema >> /data/log
      Image: probe:1
    output: []
    state: exited with 0
