# A dependency that is not required may be disabled.
services:
  app:
    image: probe:1
    depends_on:
      metrics: { condition: service_started, required: false }
  metrics:
    image: probe:1
    profiles: [monitoring]
