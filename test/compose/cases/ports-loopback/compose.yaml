# A port that is published on loopback responds only there.
services:
  web:
    image: probe:1
    command: [probe, 'serve 80 hello']
    ports: ["127.0.0.1:18081:80"]
  local:
    image: probe:1
    command: [probe, 'fetch 127.0.0.1:18081; fetch-once 172.17.0.1:18081']
    network_mode: host
