started:
  app:
    engine:
      Command:
        - probe
        - cat /app.conf /conf/site.conf
      Env:
        - REVISION=1
      Image: probe:1
    output:
      - old file
      - old folder
      - done
    state: running
updated:
  app:
    engine:
      Command:
        - probe
        - cat /app.conf /conf/site.conf
      Env:
        - REVISION=2
      Image: probe:1
    output:
      - new file
      - new folder
      - done
    restarted: true
    state: running
