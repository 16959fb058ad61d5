started:
  app:
    engine:
      Command:
        - probe
        - ip -o -4 address | cut -d" " -f2
      Image: probe:1
      NetworkMode: none
    output:
      - lo
      - done
    state: running
