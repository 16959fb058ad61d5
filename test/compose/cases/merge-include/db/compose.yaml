services:
  db:
    image: probe:1
    command: [probe, 'serve 80 "${TABLE} $$(cat /db.conf)"']
    volumes: ["./db.conf:/db.conf:ro"]
