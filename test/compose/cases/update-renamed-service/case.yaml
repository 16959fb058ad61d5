update:
  write:
    compose.yaml: |
      services:
        new:
          image: probe:1
          command: [probe, cat /data/note]
          volumes: ["data:/data"]
      volumes: { data: {} }
