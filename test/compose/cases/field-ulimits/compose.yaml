# A single limit, and a soft and a hard one.
services:
  app:
    image: probe:1
    command: [probe, 'ulimit -Sn; ulimit -Hn; ulimit -Hl']
    ulimits:
      nofile: { soft: 500, hard: 900 }
      memlock: 32768
