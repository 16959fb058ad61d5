# A reservation is not a limit.
services:
  app:
    image: probe:1
    deploy:
      resources:
        reservations: { cpus: "0.1", memory: 32m }
