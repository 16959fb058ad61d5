# A relative folder that does not exist is created, and services share it.
services:
  writer:
    image: probe:1
    command: [probe, 'echo hello > /data/new; mv /data/new /data/note']
    volumes: ["./state/data:/data"]
  reader:
    image: probe:1
    command: [probe, 'retry cat /in/note']
    volumes: ["./state/data:/in"]
