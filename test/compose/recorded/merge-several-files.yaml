started:
  app:
    engine:
      Command:
        - probe
        - cat /etc/app.conf
      Env:
        - WHERE=shop
      Image: probe:1
    output:
      - shop
      - done
    state: running
