# An internal network has no way out, not even to a published port of the node.
services:
  gateway:
    image: probe:1
    command: [probe, 'serve 80 hello']
    networks: [default, inner]
    ports: ["18010:80"]
  locked:
    image: probe:1
    command: [probe, 'fetch gateway; fetch-once node:18010']
    networks: [inner]
    extra_hosts: ["node:host-gateway"]
networks:
  inner: { internal: true }
