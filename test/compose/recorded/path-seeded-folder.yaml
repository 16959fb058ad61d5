started:
  app:
    engine:
      Command:
        - probe
        - cat /data/prices.csv; writable /data
      Image: probe:1
    output:
      - apple,3
      - /data is writable
      - done
    state: running
