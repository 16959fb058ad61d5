started:
  app:
    engine:
      Command:
        - probe
        - sysctl net.core.somaxconn net.ipv4.tcp_syncookies
      Image: probe:1
      Sysctls:
        net.core.somaxconn: "777"
        net.ipv4.tcp_syncookies: "0"
    output:
      - net.core.somaxconn = 777
      - net.ipv4.tcp_syncookies = 0
      - done
    state: running
