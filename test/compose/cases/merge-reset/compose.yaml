# The tags !reset and !override remove and replace values.
services:
  app:
    image: probe:1
    environment: { REMOVED: base, KEPT: base }
    ports: ["18310:80"]
    dns_search: [base.example]
