started:
  local:
    engine:
      Command:
        - probe
        - fetch 127.0.0.1:18081; fetch-once 172.17.0.1:18081
      Image: probe:1
      NetworkMode: host
    output:
      - "127.0.0.1:18081: hello"
      - unreachable
      - done
    state: running
  web:
    engine:
      Command:
        - probe
        - serve 80 hello
      Image: probe:1
      Ports:
        - 127.0.0.1:18081 to 80/tcp
    output:
      - done
    state: running
