started:
  client:
    engine:
      Command:
        - probe
        - fetch server:8001; fetch server:8002; fetch-once server:8003
      Image: probe:1
    output:
      - "server:8001: public"
      - "server:8002: admin"
      - unreachable
      - done
    state: running
  server:
    engine:
      Command:
        - probe
        - serve 8001 public; serve 8002 admin
      Image: probe:1
    output:
      - done
    state: running
