started:
  client:
    engine:
      Command:
        - probe
        - fetch server
      Image: probe:1
    output:
      - "server: hello"
      - done
    state: running
  server:
    engine:
      Command:
        - probe
        - serve 80 hello
      Image: probe:1
    output:
      - done
    state: running
