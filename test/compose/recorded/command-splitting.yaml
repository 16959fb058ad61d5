started:
  app:
    engine:
      Command:
        - sh
        - -c
        - printf "[%s]\n" "$@"; exec probe
        - sh
        - one
        - two words
        - its
        - back slash
        - $HOME
        - ""
        - "*"
      Image: probe:1
    output:
      - "[one]"
      - "[two words]"
      - "[its]"
      - "[back slash]"
      - "[$HOME]"
      - "[]"
      - "[*]"
      - done
    state: running
