# A required variable is not set.
services:
  app:
    image: probe:1
    environment: { KEY: "${KEY:?ask the shop manager}" }
