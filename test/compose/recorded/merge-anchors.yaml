started:
  app:
    engine:
      Command:
        - probe
      Env:
        - A=shared
        - B=own
      Image: probe:1
      WorkingDir: /var
    output:
      - done
    state: running
