# Each port of a service keeps its own listener, and a closed port stays closed.
services:
  server:
    image: probe:1
    command: [probe, 'serve 8001 public; serve 8002 admin']
    expose: [8001, 8002]
  client:
    image: probe:1
    command: [probe, 'fetch server:8001; fetch server:8002; fetch-once server:8003']
