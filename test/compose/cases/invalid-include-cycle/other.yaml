include: [compose.yaml]
