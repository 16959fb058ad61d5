started:
  app:
    engine:
      Command:
        - probe
        - cat /note
      Env:
        - PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
        - VERSION=1.4
      Image: built
    output:
      - copied by the build
      - done
    state: running
