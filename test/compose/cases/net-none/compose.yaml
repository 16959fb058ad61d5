# A service without a network has only the loopback interface.
services:
  app:
    image: probe:1
    command: [probe, 'ip -o -4 address | cut -d" " -f2']
    network_mode: none
