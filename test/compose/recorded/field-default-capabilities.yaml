started:
  app:
    engine:
      Command:
        - probe
        - grep CapEff /proc/self/status; ping -c1 127.0.0.1 > /dev/null && echo can ping
      Image: probe:1
    output:
      - "CapEff:\t00000000a80425fb"
      - can ping
      - done
    state: running
