update:
  env: { REVISION: "2" }
