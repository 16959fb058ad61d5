started:
  app:
    engine:
      Command:
        - probe
        - cat /from-file /etc/inline.conf /from-env; echo; stat -c "%a %u:%g" /etc/inline.conf
      Image: probe:1
    output:
      - from a file
      - level = 2
      - from a variable
      - 440 1000:20
      - done
    state: running
