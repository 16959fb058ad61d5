# Datagrams reach a service by name. The kernel counts them, as busybox has no UDP server.
services:
  sink:
    image: probe:1
    command:
      - probe
      - |
        retry awk '/^Udp: [0-9]/ { exit $$3 == 0 }' /proc/net/snmp
        serve 80 "got a datagram"
  client:
    image: probe:1
    command:
      - probe
      - |
        until wget -qO- http://sink/; do timeout 1 tftp -g -r x sink 8125; sleep 1; done 2>/dev/null
