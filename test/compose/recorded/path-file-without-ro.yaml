started:
  app:
    engine:
      Command:
        - probe
        - cat /etc/app.conf
      Image: probe:1
    output:
      - level = 1
      - done
    state: running
