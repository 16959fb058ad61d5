started:
  app:
    engine:
      Command:
        - probe
        - echo override
      Env:
        - KEPT=base
        - WHERE=override
      Image: probe:1
      Ports:
        - 0.0.0.0:18300 to 80/tcp
        - 0.0.0.0:18301 to 81/tcp
    output:
      - override
      - done
    state: running
