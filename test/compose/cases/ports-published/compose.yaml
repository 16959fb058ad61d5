# A published port responds at the node, although the first port has no listener.
services:
  web:
    image: probe:1
    command: [probe, 'serve 80 hello']
    ports: ["18443:443", "18080:80"]
  client:
    image: probe:1
    command: [probe, 'fetch node:18080']
    extra_hosts: ["node:host-gateway"]
