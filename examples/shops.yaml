# Every shop gets a till and its own Postgres. Replace the till's image with your own.
#
#   tendril apply -f examples/shops.yaml --wait
#
apiVersion: tendril/v1
kind: Secret
metadata: { name: db }
spec:
  data: { POSTGRES_PASSWORD: change-me }
---
apiVersion: tendril/v1
kind: Service
metadata: { name: db }
spec:
  runtime: container
  image: postgres:16
  replicas: per-site                # one instance at every site
  resources: { cpu: 1, memory: 512Mi }
  ports: [{ name: sql, containerPort: 5432, reach: services }]   # closed to the shop's LAN
  volumes: [{ name: data, path: /var/lib/postgresql/data }]
  secrets: [{ name: db }]
---
apiVersion: tendril/v1
kind: Service
metadata: { name: till }
spec:
  runtime: container
  image: registry.example.com/till:1.4
  replicas: per-site
  ports: [{ name: http, containerPort: 8080, hostPort: 8080 }]
  uses: [{ service: db }]              # db:5432 is the database of the same shop
  env: { SHOP: "${site.name}" }
  secrets: [{ name: db }]
