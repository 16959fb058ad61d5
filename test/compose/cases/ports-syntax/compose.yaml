# Ranges, protocols, the long syntax, and a port that the node chooses.
services:
  app:
    image: probe:1
    ports:
      - 18100-18102:8100-8102
      - 18110:53/UDP
      - 18110:53/tcp
      - "3000"
      - { target: 514, published: "18111", protocol: udp, host_ip: 127.0.0.1 }
