started:
  app:
    engine:
      Command:
        - probe
      Image: probe:1
      Labels:
        empty: ""
        router.domains[0].main: shop.example
        router.rule: Host(`shop.example`) && PathPrefix(`/`)
    output:
      - done
    state: running
