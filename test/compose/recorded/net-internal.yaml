started:
  gateway:
    engine:
      Command:
        - probe
        - serve 80 hello
      Image: probe:1
      Ports:
        - 0.0.0.0:18010 to 80/tcp
    output:
      - done
    state: running
  locked:
    engine:
      Command:
        - probe
        - fetch gateway; fetch-once node:18010
      ExtraHosts:
        - node:host-gateway
      Image: probe:1
    output:
      - "gateway: hello"
      - unreachable
      - done
    state: running
