started:
  client:
    engine:
      Command:
        - probe
        - fetch 10.99.1.53
      Image: probe:1
    output:
      - "10.99.1.53: fixed"
      - done
    state: running
  dns:
    engine:
      Command:
        - probe
        - serve 80 fixed; hostname -i; ip route | grep -o "default via [0-9.]*"
      Image: probe:1
    output:
      - 10.99.1.53
      - default via 10.99.1.254
      - done
    state: running
