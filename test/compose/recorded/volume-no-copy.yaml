started:
  app:
    engine:
      Command:
        - probe
        - ls -A /seed | wc -l
      Image: probe:1
    output:
      - "0"
      - done
    state: running
