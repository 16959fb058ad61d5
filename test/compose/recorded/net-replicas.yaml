started:
  client:
    engine:
      Command:
        - probe
        - |
          until [ "$(nslookup -type=a worker. 2>&1 | grep -c '^Name:')" = 2 ]; do sleep 1; done
          echo two addresses
      Image: probe:1
    output:
      - two addresses
      - done
    state: running
  worker:
    engine:
      Command:
        - probe
      Image: probe:1
    output:
      - done
    state: running
  worker 2:
    engine:
      Command:
        - probe
      Image: probe:1
    output:
      - done
    state: running
