started:
  app:
    engine:
      Command:
        - probe
        - cat /proc/self/oom_score_adj
      Image: probe:1
    output:
      - "321"
      - done
    state: running
