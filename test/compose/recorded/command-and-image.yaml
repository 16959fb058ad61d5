started:
  new-command:
    engine:
      Command:
        - probe
        - echo
        - from the file
      Env:
        - LEVEL=image
        - PORT=3000
      Image: probe-defaults:1
      User: app
      WorkingDir: /seed
    output:
      - from the file
      - done
    state: running
  new-entrypoint:
    engine:
      Command:
        - probe
        - echo only
      Env:
        - LEVEL=image
        - PORT=3000
      Image: probe-defaults:1
      User: app
      WorkingDir: /seed
    output:
      - only
      - done
    state: running
  no-entrypoint:
    engine:
      Command:
        - probe
        - id; pwd
      Env:
        - LEVEL=image
        - PORT=3000
      Image: probe-defaults:1
      User: app
      WorkingDir: /seed
    output:
      - uid=1000(app) gid=1000(app) groups=1000(app)
      - /seed
      - done
    state: running
