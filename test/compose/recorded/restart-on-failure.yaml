started:
  job:
    engine:
      Command:
        - sh
        - -c
        - echo run >> /data/log; [ $(wc -l < /data/log) -ge 3 ] && cat /data/log
      Image: probe:1
    output:
      - run
      - run
      - run
    state: exited with 0
