started:
  always:
    engine:
      Command:
        - probe
        - test -e /data/always || exec touch /data/always; echo second run
      Image: probe:1
    output:
      - second run
      - done
    state: running
  unless-stopped:
    engine:
      Command:
        - probe
        - test -e /data/unless || exec touch /data/unless; echo second run
      Image: probe:1
    output:
      - second run
      - done
    state: running
