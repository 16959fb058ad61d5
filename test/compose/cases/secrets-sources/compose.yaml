# A service gets only the secrets that it lists, from a file or a variable.
services:
  app:
    image: probe:1
    command: [probe, 'ls /run/secrets; cat /run/secrets/db_password /run/secrets/api; echo']
    secrets: [db_password, { source: token, target: api }]
  other:
    image: probe:1
    command: [probe, 'test -e /run/secrets/db_password || echo no secret']
secrets:
  db_password: { file: ./password.txt }
  token: { environment: API_TOKEN }
