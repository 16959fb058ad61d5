# With init, the program is not process 1.
services:
  app:
    image: probe:1
    command: [probe, 'cat /proc/1/comm']
    init: true
