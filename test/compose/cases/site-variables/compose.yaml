# A site's values override the shell and .env, in any field.
services:
  till:
    image: probe:1
    command: [probe, 'echo $$TAX $$CURRENCY; hostname']
    hostname: till-${SHOP}
    ports: ["${TILL_PORT}:80"]
    environment: { TAX: $VAT, CURRENCY: $CURRENCY }
