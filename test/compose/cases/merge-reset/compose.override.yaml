services:
  app:
    environment:
      REMOVED: !reset null
    ports: !override ["18311:80"]
    dns_search: !reset []
