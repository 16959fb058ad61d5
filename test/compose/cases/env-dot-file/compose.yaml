# The shell overrides .env, whose variables do not reach the container by themselves.
services:
  app:
    image: probe:${TAG}
    environment: { A: $A, B: $B }
