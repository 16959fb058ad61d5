# Keeps the copies of all sites' snapshots in an S3 bucket (docs/how-to/backups.md).
apiVersion: tendril/v1
kind: BackupStore
metadata:
  name: default
spec:
  s3:
    endpoint: https://s3.example.com
    bucket: shop-backups
    prefix: tendril
    accessKey: your-access-key
    secretKey: your-secret-key
  retain: 30d
  siteQuota: 100Gi
