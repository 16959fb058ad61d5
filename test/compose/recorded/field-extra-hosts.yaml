started:
  list:
    engine:
      Command:
        - probe
        - grep -E "printer|scale" /etc/hosts | sort
      ExtraHosts:
        - printer:192.0.2.7
        - scale:2001:db8::7
      Image: probe:1
    output:
      - 192.0.2.7	printer
      - 2001:db8::7	scale
      - done
    state: running
  map:
    engine:
      Command:
        - probe
        - grep printer /etc/hosts
      ExtraHosts:
        - printer:192.0.2.8
      Image: probe:1
    output:
      - 192.0.2.8	printer
      - done
    state: running
