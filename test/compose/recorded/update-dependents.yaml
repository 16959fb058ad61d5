started:
  db:
    engine:
      Command:
        - probe
      Env:
        - REVISION=1
      Image: probe:1
    output:
      - done
    state: running
  follows:
    engine:
      Command:
        - probe
      Image: probe:1
    output:
      - done
    state: running
  stays:
    engine:
      Command:
        - probe
      Image: probe:1
    output:
      - done
    state: running
updated:
  db:
    engine:
      Command:
        - probe
      Env:
        - REVISION=2
      Image: probe:1
    output:
      - done
    restarted: true
    state: running
  follows:
    engine:
      Command:
        - probe
      Image: probe:1
    output:
      - done
    restarted: true
    state: running
  stays:
    engine:
      Command:
        - probe
      Image: probe:1
    output:
      - done
    restarted: false
    state: running
