started:
  old:
    engine:
      Command:
        - probe
        - echo from old > /data/note
      Image: probe:1
    output:
      - done
    state: running
updated:
  new:
    engine:
      Command:
        - probe
        - cat /data/note
      Image: probe:1
    output:
      - from old
      - done
    restarted: true
    state: running
