started:
  client:
    engine:
      Command:
        - probe
        - fetch main:81
      Image: probe:1
    output:
      - "main:81: sidecar"
      - done
    state: running
  main:
    engine:
      Command:
        - probe
        - serve 80 main
      Image: probe:1
    output:
      - done
    state: running
  sidecar:
    engine:
      Command:
        - probe
        - serve 81 sidecar; fetch 127.0.0.1
      Image: probe:1
      NetworkMode: container
    output:
      - "127.0.0.1: main"
      - done
    state: running
