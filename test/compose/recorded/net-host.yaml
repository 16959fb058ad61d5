started:
  app:
    engine:
      Command:
        - probe
        - ip -o link show docker0 | cut -d" " -f2
      Image: probe:1
      NetworkMode: host
    output:
      - "docker0:"
      - done
    state: running
