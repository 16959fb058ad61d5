# A service joins a network that already exists on the node.
services:
  app:
    image: probe:1
    command: [probe, 'hostname -i | cut -d. -f1-3']
    networks: [proxy]
networks:
  proxy: { external: true, name: outside }
