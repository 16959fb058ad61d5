# A variable without a value comes from the shell, or is not set.
services:
  app:
    image: probe:1
    environment: [FROM_SHELL, NOT_SET, LEVEL=file]
