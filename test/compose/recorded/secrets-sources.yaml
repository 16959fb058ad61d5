started:
  app:
    engine:
      Command:
        - probe
        - ls /run/secrets; cat /run/secrets/db_password /run/secrets/api; echo
      Image: probe:1
    output:
      - api
      - db_password
      - example password
      - example token
      - done
    state: running
  other:
    engine:
      Command:
        - probe
        - test -e /run/secrets/db_password || echo no secret
      Image: probe:1
    output:
      - no secret
      - done
    state: running
