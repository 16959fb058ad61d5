started:
  client:
    engine:
      Command:
        - probe
        - fetch node:18080
      ExtraHosts:
        - node:host-gateway
      Image: probe:1
    output:
      - "node:18080: hello"
      - done
    state: running
  web:
    engine:
      Command:
        - probe
        - serve 80 hello
      Image: probe:1
      Ports:
        - 0.0.0.0:18080 to 80/tcp
        - 0.0.0.0:18443 to 443/tcp
    output:
      - done
    state: running
