started:
  web:
    engine:
      Command:
        - probe
        - serve 8080 hello; fetch web:8080
      Image: probe:1
    output:
      - "web:8080: hello"
      - done
    state: running
