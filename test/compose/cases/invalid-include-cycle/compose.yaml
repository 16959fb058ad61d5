# Two files include each other.
include: [other.yaml]
services:
  app:
    image: probe:1
