# Services without a common network reach each other neither by name nor by address.
services:
  db:
    image: probe:1
    command: [probe, 'serve 80 private; hostname -i > /shared/new; mv /shared/new /shared/address']
    networks: [back]
    volumes: ["shared:/shared"]
  web:
    image: probe:1
    # Try several times, because the engine rewrites its firewall rules whenever another project
    # creates a network.
    command:
      - probe
      - |
        retry test -e /shared/address
        fetch-once db
        for attempt in $$(seq 10); do
          response=$$(fetch-once $$(cat /shared/address))
          [ $$response = unreachable ] && break
          sleep 1
        done
        echo $$response
    networks: [front]
    volumes: ["shared:/shared"]
networks: { front: {}, back: {} }
volumes: { shared: {} }
