started:
  app:
    engine:
      Command:
        - probe
      Image: probe:1
      Ports:
        - 0.0.0.0:18100 to 8100/tcp
        - 0.0.0.0:18101 to 8101/tcp
        - 0.0.0.0:18102 to 8102/tcp
        - 0.0.0.0:18110 to 53/tcp
        - 0.0.0.0:18110 to 53/udp
        - 0.0.0.0:any to 3000/tcp
        - 127.0.0.1:18111 to 514/udp
    output:
      - done
    state: running
