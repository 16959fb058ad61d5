# A service mounts a volume that the project does not declare.
services:
  app:
    image: probe:1
    volumes: ["receipts:/data"]
