# After an update, the service reads the new files of the project.
services:
  app:
    image: probe:1
    command: [probe, 'cat /app.conf /conf/site.conf']
    environment: { REVISION: "${REVISION:-1}" }
    volumes: ["./app.conf:/app.conf:ro", "./conf:/conf:ro"]
