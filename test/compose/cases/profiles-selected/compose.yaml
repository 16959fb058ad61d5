# Only services without a profile or with a selected one run.
services:
  app:
    image: probe:1
  debug:
    image: probe:1
    profiles: [debug, test]
  backup:
    image: probe:1
    profiles: [backup]
