started:
  app:
    engine:
      CapAdd:
        - CHOWN
        - NET_ADMIN
      CapDrop:
        - ALL
      Command:
        - probe
        - grep CapEff /proc/self/status
      Image: probe:1
    output:
      - "CapEff:\t0000000000001001"
      - done
    state: running
