# An image is built from a folder of the project, with arguments and a target.
services:
  app:
    build:
      context: app
      target: release
      args: { VERSION: "1.4" }
