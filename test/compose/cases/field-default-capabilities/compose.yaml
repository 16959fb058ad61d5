# Without cap_add, a container has the engine's capabilities and can ping.
services:
  app:
    image: probe:1
    command: [probe, 'grep CapEff /proc/self/status; ping -c1 127.0.0.1 > /dev/null && echo can ping']
