started:
  app:
    engine:
      Command:
        - probe
        - find /conf -type f | sort | xargs stat -c "%n %a"; /conf/hooks/start; writable /conf
      Image: probe:1
    output:
      - /conf/.hidden 644
      - /conf/app.conf 640
      - /conf/hooks/start 750
      - the hook ran
      - /conf is not writable
      - done
    state: running
