# One service mounts a subfolder of the folder that another one mounts.
services:
  writer:
    image: probe:1
    command: [probe, 'echo hello > /logs/new; mv /logs/new /logs/note']
    volumes: ["./state/logs:/logs"]
  backup:
    image: probe:1
    command: [probe, 'retry cat /state/logs/note']
    volumes: ["./state:/state"]
