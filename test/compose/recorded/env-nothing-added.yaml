started:
  app:
    engine:
      Command:
        - probe
        - echo
        - from the image
      Env:
        - LEVEL=image
        - PORT=3000
      Image: probe-defaults:1
      Ports:
        - 0.0.0.0:18022 to 22/tcp
        - 0.0.0.0:18030 to 3000/tcp
      User: app
      WorkingDir: /seed
    output:
      - from the image
      - done
    state: running
  redis:
    engine:
      Command:
        - probe
        - env | cut -d= -f1 | sort | xargs
      Image: probe:1
    output:
      - HOME HOSTNAME PATH PWD SHLVL
      - done
    state: running
