# A namespace with a quota and a rate limit (docs/how-to/access.md). `tendril quota shop` shows the use.
apiVersion: tendril/v1
kind: Namespace
metadata:
  name: shop
spec:
  quota:
    cpu: 4
    memory: 8Gi
    disk: 20Gi
    instances: 20
    tasks: 10
    nodes: 0
  rateLimit:
    requestsPerSecond: 50
