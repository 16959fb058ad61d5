# How long finished operations, orphaned clusters, unused images and metrics are kept, see
# docs/how-to/operations.md.
apiVersion: tendril/v1
kind: CleanupPolicy
metadata: { name: default }
spec:
  operations: 30d
  orphans: 24h
  images: 7d
  metrics: 24h
