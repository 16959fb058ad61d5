started:
  app:
    engine:
      Command:
        - probe
        - stat -c "%n %a %u:%g" /seed /seed/note; cat /seed/note; writable /seed
      Image: probe:1
      User: app
    output:
      - /seed 750 1000:1000
      - /seed/note 640 1000:1000
      - from the image
      - /seed is writable
      - done
    state: running
