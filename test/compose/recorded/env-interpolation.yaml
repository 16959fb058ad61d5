started:
  app:
    engine:
      Command:
        - probe
      Env:
        - ALTERNATIVE=a [] c
        - DEFAULT=a b []
        - ESCAPED=$SET
        - NESTED=value
        - PLAIN=value and value
        - PROJECT=env-interpolation
      Image: probe:1
    output:
      - done
    state: running
