started:
  app:
    engine:
      Command:
        - probe
        - test -t 0 && test -t 1 && echo terminal
      Image: probe:1
      OpenStdin: true
      Tty: true
    output:
      - terminal
      - done
    state: running
