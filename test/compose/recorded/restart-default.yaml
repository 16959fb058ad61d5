started:
  app:
    engine:
      Command:
        - probe
      Image: probe:1
    output:
      - done
    state: running
  seed:
    engine:
      Command:
        - sh
        - -c
        - echo run >> /data/log; wc -l < /data/log
      Image: probe:1
    output:
      - "1"
    state: exited with 0
