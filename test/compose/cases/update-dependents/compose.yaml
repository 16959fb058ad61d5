# A dependent service restarts with its dependency only if it asks to.
services:
  db:
    image: probe:1
    environment: { REVISION: "${REVISION:-1}" }
  follows:
    image: probe:1
    depends_on:
      db: { condition: service_started, restart: true }
  stays:
    image: probe:1
    depends_on: [db]
