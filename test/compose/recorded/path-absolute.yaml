started:
  app:
    engine:
      Command:
        - probe
        - stat -c "%a %u:%g" /short /long; writable /short
      Image: probe:1
    output:
      - 755 0:0
      - 755 0:0
      - /short is writable
      - done
    state: running
