started:
  app:
    engine:
      Command:
        - probe
        - hostname; cat /proc/sys/kernel/domainname
      Domainname: shop.example
      Hostname: till
      Image: probe:1
    output:
      - till
      - shop.example
      - done
    state: running
