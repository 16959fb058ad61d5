# A service has a fixed address in a subnet with its own gateway.
services:
  dns:
    image: probe:1
    command: [probe, 'serve 80 fixed; hostname -i; ip route | grep -o "default via [0-9.]*"']
    networks:
      inner: { ipv4_address: 10.99.1.53 }
  client:
    image: probe:1
    command: [probe, 'fetch 10.99.1.53']
    networks: [inner]
networks:
  inner:
    ipam:
      config: [{ subnet: 10.99.1.0/24, gateway: 10.99.1.254, ip_range: 10.99.1.128/26 }]
