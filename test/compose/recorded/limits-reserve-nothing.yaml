started:
  one:
    engine:
      Command:
        - probe
      Image: probe:1
      Memory: 1073741824
      NanoCpus: 1000000000
      PidsLimit: 64
    output:
      - done
    state: running
  three:
    engine:
      Command:
        - probe
      Image: probe:1
      Memory: 1073741824
      NanoCpus: 1000000000
      PidsLimit: 64
    output:
      - done
    state: running
  two:
    engine:
      Command:
        - probe
      Image: probe:1
      Memory: 1073741824
      NanoCpus: 1000000000
      PidsLimit: 64
    output:
      - done
    state: running
