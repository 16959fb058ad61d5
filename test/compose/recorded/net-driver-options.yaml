started:
  app:
    engine:
      Command:
        - probe
        - cat /sys/class/net/eth0/mtu
      Image: probe:1
    output:
      - "1300"
      - done
    state: running
