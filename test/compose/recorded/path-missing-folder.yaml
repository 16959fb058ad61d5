started:
  reader:
    engine:
      Command:
        - probe
        - retry cat /in/note
      Image: probe:1
    output:
      - hello
      - done
    state: running
  writer:
    engine:
      Command:
        - probe
        - echo hello > /data/new; mv /data/new /data/note
      Image: probe:1
    output:
      - done
    state: running
