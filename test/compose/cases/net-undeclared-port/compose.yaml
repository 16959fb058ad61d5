# A service name leads to a port that nothing declares.
services:
  server:
    image: probe:1
    command: [probe, 'serve 80 hello']
  client:
    image: probe:1
    command: [probe, 'fetch server']
