# The name "server", which other projects use, does not resolve in this one.
services:
  client:
    image: probe:1
    command: [probe, 'fetch-once server']
