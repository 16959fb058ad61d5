# Limits in the fields of the service.
services:
  app:
    image: probe:1
    cpus: 0.5
    cpu_shares: 512
    cpuset: "0"
    mem_limit: 48m
    pids_limit: 50
