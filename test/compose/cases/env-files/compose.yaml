# Later files override earlier ones, and environment overrides all of them.
services:
  app:
    image: probe:1
    env_file:
      - first.env
      - path: second.env
      - { path: missing.env, required: false }
    environment: { C: environment }
