# A service finds itself by its name.
services:
  web:
    image: probe:1
    command: [probe, 'serve 8080 hello; fetch web:8080']
