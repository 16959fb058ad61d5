services:
  base:
    image: probe:1
    command: [probe, cat /base.conf]
    environment: { ROLE: base, KEPT: base }
    volumes: ["./base.conf:/base.conf:ro"]
