# An urgent service for the hospital of city.yaml, whose node is full (docs/how-to/scheduling.md).
apiVersion: tendril/v1
kind: Service
metadata: { name: triage, namespace: city }
spec:
  runtime: process
  command: [sleep, '1000000']
  priority: 100
  resources: { cpu: 300m }
  placement: { site: hospital }
