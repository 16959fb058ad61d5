# Applying the same project again restarts nothing.
services:
  app:
    image: probe:1
