started:
  app:
    engine:
      Command:
        - probe
        - writable /etc; writable /run
      Image: probe:1
      ReadonlyRootfs: true
    output:
      - /etc is not writable
      - /run is writable
      - done
    state: running
