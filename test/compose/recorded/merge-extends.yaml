started:
  app:
    engine:
      Command:
        - probe
        - cat /base.conf
      Env:
        - KEPT=base
        - ROLE=app
      Image: probe:1
    output:
      - from the common folder
      - done
    state: running
  worker:
    engine:
      Command:
        - probe
        - cat /base.conf
      Env:
        - KEPT=base
        - ROLE=worker
      Image: probe:1
    output:
      - from the common folder
      - done
    state: running
