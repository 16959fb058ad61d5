started:
  reader:
    engine:
      Command:
        - probe
        - retry cat /data/note; writable /data
      Image: probe:1
    output:
      - hello
      - /data is not writable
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
