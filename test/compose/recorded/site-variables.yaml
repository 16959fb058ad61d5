started:
  till:
    engine:
      Command:
        - probe
        - echo $TAX $CURRENCY; hostname
      Env:
        - CURRENCY=EUR
        - TAX=20
      Hostname: till-vienna
      Image: probe:1
      Ports:
        - 0.0.0.0:18200 to 80/tcp
    output:
      - 20 EUR
      - till-vienna
      - done
    state: running
