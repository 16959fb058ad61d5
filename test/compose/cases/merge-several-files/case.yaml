files: [compose.yaml, shop/compose.yaml]
