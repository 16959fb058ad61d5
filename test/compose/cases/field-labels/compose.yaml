# Labels reach the container, whatever their names contain.
services:
  app:
    image: probe:1
    labels:
      router.domains[0].main: shop.example
      router.rule: Host(`shop.example`) && PathPrefix(`/`)
      empty: ""
