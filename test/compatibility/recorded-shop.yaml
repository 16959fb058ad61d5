# What the recorded deployment runs. Later releases have to accept this file unchanged.
apiVersion: tendril/v1
kind: Site
metadata: { name: ulm, labels: { country: de } }
spec:
  values: { VAT: "19" }
---
apiVersion: tendril/v1
kind: Secret
metadata: { name: payment-ulm }
spec:
  provides: payment
  site: ulm
  data: { PAYMENT_KEY: key-of-ulm }
---
apiVersion: tendril/v1
kind: Config
metadata: { name: till }
spec:
  data: { CURRENCY: EUR }
---
apiVersion: tendril/v1
kind: Service
metadata: { name: till }
spec:
  runtime: process
  command:
    - sh
    - -c
    - echo "$VAT $CURRENCY $PAYMENT_KEY $(cat prices)" >> data/starts; exec sleep 1000000
  replicas: per-site
  resources: { cpu: 0.1, memory: 32Mi }
  update: { provenAfter: 1s }
  env: { VAT: "${site.values.VAT}" }
  secrets: [{ name: payment }]
  configs: [{ name: till }]
  artifacts: [{ name: prices, path: prices }]
  volumes: [{ name: data, path: data }]
