# A new volume gets the files, the owner and the modes that the image has there.
services:
  app:
    image: probe:1
    command: [probe, 'stat -c "%n %a %u:%g" /seed /seed/note; cat /seed/note; writable /seed']
    user: app
    volumes: ["data:/seed"]
volumes: { data: {} }
