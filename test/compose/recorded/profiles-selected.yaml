started:
  app:
    engine:
      Command:
        - probe
      Image: probe:1
    output:
      - done
    state: running
  debug:
    engine:
      Command:
        - probe
      Image: probe:1
    output:
      - done
    state: running
