started:
  app:
    engine:
      Command:
        - probe
      Env:
        - FROM_SHELL=shell
        - LEVEL=file
      Image: probe:1
    output:
      - done
    state: running
