# The override file beside the project is merged automatically.
services:
  app:
    image: probe:1
    command: [probe, 'echo base']
    environment: [WHERE=base, KEPT=base]
    ports: ["18300:80"]
