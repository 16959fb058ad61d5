started:
  app:
    engine:
      Command:
        - probe
        - stat -c "%F %t:%T" /dev/scale
      DeviceCgroupRules:
        - c 188:* rmw
      Devices:
        - CgroupPermissions: rwm
          PathInContainer: /dev/scale
          PathOnHost: /dev/zero
      Image: probe:1
    output:
      - character special file 1:5
      - done
    state: running
