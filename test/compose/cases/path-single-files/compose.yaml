# Files of the project keep their contents and modes.
services:
  app:
    image: probe:1
    entrypoint: /start.sh
    volumes: ["./start.sh:/start.sh:ro", "./key.txt:/etc/app/key.txt:ro"]
