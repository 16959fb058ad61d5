started:
  client:
    engine:
      Command:
        - probe
        - |
          until wget -qO- http://sink/; do timeout 1 tftp -g -r x sink 8125; sleep 1; done 2>/dev/null
      Image: probe:1
    output:
      - got a datagram
      - done
    state: running
  sink:
    engine:
      Command:
        - probe
        - |
          retry awk '/^Udp: [0-9]/ { exit $3 == 0 }' /proc/net/snmp
          serve 80 "got a datagram"
      Image: probe:1
    output:
      - done
    state: running
