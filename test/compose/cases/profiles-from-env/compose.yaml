# COMPOSE_PROFILES in .env selects profiles.
services:
  backup:
    image: probe:1
    profiles: [backup]
  debug:
    image: probe:1
    profiles: [debug]
