services:
  app:
    command: [probe, echo override]
    environment: { WHERE: override }
    ports: ["18301:81"]
