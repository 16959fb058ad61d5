started:
  app:
    engine:
      Command:
        - probe
        - grep ^search /etc/resolv.conf; grep -o timeout:1 /etc/resolv.conf
      Dns:
        - 192.0.2.53
      DnsOptions:
        - timeout:1
      DnsSearch:
        - shop.example
        - example
      Image: probe:1
    output:
      - search shop.example example
      - timeout:1
      - done
    state: running
