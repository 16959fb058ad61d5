# A service in the node's network sees the engine's bridge.
services:
  app:
    image: probe:1
    command: [probe, 'ip -o link show docker0 | cut -d" " -f2']
    network_mode: host
