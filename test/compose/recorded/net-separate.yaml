started:
  db:
    engine:
      Command:
        - probe
        - serve 80 private; hostname -i > /shared/new; mv /shared/new /shared/address
      Image: probe:1
    output:
      - done
    state: running
  web:
    engine:
      Command:
        - probe
        - |
          retry test -e /shared/address
          fetch-once db
          for attempt in $(seq 10); do
            response=$(fetch-once $(cat /shared/address))
            [ $response = unreachable ] && break
            sleep 1
          done
          echo $response
      Image: probe:1
    output:
      - unreachable
      - unreachable
      - done
    state: running
