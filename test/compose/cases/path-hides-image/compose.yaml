# Unlike a named volume, an empty relative folder hides the image's files.
services:
  app:
    image: probe:1
    command: [probe, 'ls -A /seed | wc -l']
    volumes: ["./empty:/seed"]
