started:
  app:
    engine:
      Command:
        - probe
        - ls -A /data | wc -l; stat -c "%a %u:%g" /data
      Image: probe:1
    output:
      - "0"
      - 755 0:0
      - done
    state: running
