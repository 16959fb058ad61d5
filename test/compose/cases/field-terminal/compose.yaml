# The program has a terminal and an open standard input.
services:
  app:
    image: probe:1
    command: [probe, 'test -t 0 && test -t 1 && echo terminal']
    tty: true
    stdin_open: true
