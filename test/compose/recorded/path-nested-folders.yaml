started:
  backup:
    engine:
      Command:
        - probe
        - retry cat /state/logs/note
      Image: probe:1
    output:
      - hello
      - done
    state: running
  writer:
    engine:
      Command:
        - probe
        - echo hello > /logs/new; mv /logs/new /logs/note
      Image: probe:1
    output:
      - done
    state: running
