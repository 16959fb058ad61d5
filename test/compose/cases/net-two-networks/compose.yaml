# A service in two networks reaches the services of both.
services:
  db:
    image: probe:1
    command: [probe, 'serve 80 rows']
    networks: [back]
  web:
    image: probe:1
    command: [probe, 'serve 80 page']
  api:
    image: probe:1
    command: [probe, 'fetch db; fetch web']
    networks: [default, back]
networks: { back: {} }
