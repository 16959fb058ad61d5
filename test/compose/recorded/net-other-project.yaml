started:
  client:
    engine:
      Command:
        - probe
        - fetch-once server
      Image: probe:1
    output:
      - unreachable
      - done
    state: running
