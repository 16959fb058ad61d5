# A program is restarted until it succeeds, and then stays stopped.
services:
  job:
    image: probe:1
    command: [sh, -c, 'echo run >> /data/log; [ $$(wc -l < /data/log) -ge 3 ] && cat /data/log']
    restart: on-failure
    volumes: ["data:/data"]
volumes: { data: {} }
