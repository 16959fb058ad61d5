started:
  app:
    engine:
      Command:
        - probe
      Env:
        - A=first
        - B=second
        - C=environment
        - DOUBLE=first is expanded
        - INLINE=value
        - SINGLE=$A stays
      Image: probe:1
    output:
      - done
    state: running
