started:
  app:
    engine:
      Command:
        - probe
      Image: probe:1
    output:
      - done
    state: running
updated:
  app:
    engine:
      Command:
        - probe
      Image: probe:1
    output:
      - done
    restarted: false
    state: running
