# The kernel refuses new privileges.
services:
  app:
    image: probe:1
    command: [probe, 'grep NoNewPrivs /proc/self/status']
    security_opt: ["no-new-privileges:true"]
