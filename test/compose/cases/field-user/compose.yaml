# The user, extra groups and the working directory.
services:
  app:
    image: probe:1
    command: [probe, 'id; pwd']
    user: 1000:20
    group_add: [app, "44"]
    working_dir: /var/new
