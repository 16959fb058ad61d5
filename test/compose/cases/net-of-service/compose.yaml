# A sidecar shares the loopback interface and the name of another service.
services:
  main:
    image: probe:1
    command: [probe, 'serve 80 main']
  sidecar:
    image: probe:1
    command: [probe, 'serve 81 sidecar; fetch 127.0.0.1']
    network_mode: service:main
  client:
    image: probe:1
    command: [probe, 'fetch main:81']
