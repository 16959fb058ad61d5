# YAML anchors and merge keys, from extension fields.
x-env: &env { A: shared, B: shared }
x-base: &base { image: "probe:1", working_dir: /var }
services:
  app:
    <<: *base
    x-note: ignored
    environment: { <<: *env, B: own }
