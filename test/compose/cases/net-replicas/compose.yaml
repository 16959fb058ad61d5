# The name of a service with replicas resolves to all of them.
services:
  worker:
    image: probe:1
    deploy: { replicas: 2 }
  client:
    image: probe:1
    command:
      - probe
      - |
        until [ "$$(nslookup -type=a worker. 2>&1 | grep -c '^Name:')" = 2 ]; do sleep 1; done
        echo two addresses
