started:
  app:
    engine:
      Command:
        - probe
        - id; pwd
      GroupAdd:
        - app
        - "44"
      Image: probe:1
      User: 1000:20
      WorkingDir: /var/new
    output:
      - uid=1000(app) gid=20(dialout) groups=20(dialout),44,1000(app)
      - /var/new
      - done
    state: running
