started:
  app:
    engine:
      Command:
        - probe
        - df -k /dev/shm | grep -o " 131072 "
      Image: probe:1
      ShmSize: 134217728
    output:
      - " 131072 "
      - " 131072 "
      - done
    state: running
