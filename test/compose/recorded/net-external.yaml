started:
  app:
    engine:
      Command:
        - probe
        - hostname -i | cut -d. -f1-3
      Image: probe:1
    output:
      - 10.99.200
      - done
    state: running
