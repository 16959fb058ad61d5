started:
  app:
    engine:
      Command:
        - probe
      Env:
        - KEPT=base
      Image: probe:1
      Ports:
        - 0.0.0.0:18311 to 80/tcp
    output:
      - done
    state: running
