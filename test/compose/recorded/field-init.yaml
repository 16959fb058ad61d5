started:
  app:
    engine:
      Command:
        - probe
        - cat /proc/1/comm
      Image: probe:1
      Init: true
    output:
      - docker-init
      - done
    state: running
