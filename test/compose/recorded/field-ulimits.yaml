started:
  app:
    engine:
      Command:
        - probe
        - ulimit -Sn; ulimit -Hn; ulimit -Hl
      Image: probe:1
      Ulimits:
        - Hard: 32768
          Name: memlock
          Soft: 32768
        - Hard: 900
          Name: nofile
          Soft: 500
    output:
      - "500"
      - "900"
      - "32"
      - done
    state: running
