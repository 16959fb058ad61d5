started:
  app:
    engine:
      Command:
        - probe
      Env:
        - A=dotenv
        - B=shell
      Image: probe:1
    output:
      - done
    state: running
