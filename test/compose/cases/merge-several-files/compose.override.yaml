services:
  app:
    environment: { OVERRIDE: read }
