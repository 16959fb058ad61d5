# A container shares the node's namespaces.
services:
  app:
    image: probe:1
    command: [probe, 'test $$$$ != 1 && echo not process 1']
    pid: host
    ipc: host
    uts: host
    userns_mode: host
    cgroup: host
