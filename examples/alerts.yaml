# Alerts about nodes. To be told, add `webhook: https://...`, see docs/how-to/alerts.md.
apiVersion: tendril/v1
kind: Alert
metadata: { name: away }
spec:
  metric: silent
  for: 2m
---
apiVersion: tendril/v1
kind: Alert
metadata: { name: disk-full }
spec:
  metric: disk
  above: 90%
  for: 10m
