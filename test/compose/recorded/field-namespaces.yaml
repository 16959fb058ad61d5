started:
  app:
    engine:
      CgroupnsMode: host
      Command:
        - probe
        - test $$ != 1 && echo not process 1
      Image: probe:1
      IpcMode: host
      PidMode: host
      SecurityOpt:
        - label=disable
      UTSMode: host
      UsernsMode: host
    output:
      - not process 1
      - done
    state: running
