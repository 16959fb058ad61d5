started:
  app:
    engine:
      Command:
        - probe
      Env:
        - ANSWER=no
        - CLIENT_ID=1001234567890123456
        - EMPTY=
        - ENABLED=true
        - |-
          LINES=first
          second
        - RATIO=0.25
        - TEMPLATE=${node.name}
        - UNICODE=Käse
        - discovery.type=single-node
        - with-hyphen=a=b
      Image: probe:1
    output:
      - done
    state: running
