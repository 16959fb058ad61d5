# An update restarts only the service that changed.
services:
  db:
    image: probe:1
    command: [probe, 'serve 80 rows']
  app:
    image: probe:1
    command: [probe, 'fetch db']
    environment: { REVISION: "${REVISION:-1}" }
    depends_on: [db]
