started:
  app:
    engine:
      Command:
        - probe
        - grep NoNewPrivs /proc/self/status
      Image: probe:1
      SecurityOpt:
        - no-new-privileges:true
    output:
      - "NoNewPrivs:\t1"
      - done
    state: running
