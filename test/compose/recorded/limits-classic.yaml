started:
  app:
    engine:
      Command:
        - probe
      CpuShares: 512
      CpusetCpus: "0"
      Image: probe:1
      Memory: 50331648
      NanoCpus: 500000000
      PidsLimit: 50
    output:
      - done
    state: running
