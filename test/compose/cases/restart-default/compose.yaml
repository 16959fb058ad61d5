# Without a restart policy, a program that exits is not restarted.
services:
  seed:
    image: probe:1
    command: [sh, -c, echo run >> /data/log; wc -l < /data/log]
    volumes: ["data:/data"]
  app:
    image: probe:1
volumes: { data: {} }
