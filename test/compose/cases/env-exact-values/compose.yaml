# Long numbers, unusual names and special characters arrive unchanged.
services:
  app:
    image: probe:1
    environment:
      CLIENT_ID: 1001234567890123456
      RATIO: 0.25
      ENABLED: true
      ANSWER: "no"
      EMPTY: ""
      discovery.type: single-node
      with-hyphen: a=b
      LINES: "first\nsecond"
      UNICODE: Käse
      TEMPLATE: $${node.name}
