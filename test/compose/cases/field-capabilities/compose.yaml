# Capabilities are added after all are dropped.
services:
  app:
    image: probe:1
    command: [probe, 'grep CapEff /proc/self/status']
    cap_drop: [ALL]
    cap_add: [NET_ADMIN, CAP_CHOWN]
