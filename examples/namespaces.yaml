# Two teams. Each has a service `web`, and the blog may use the catalog of the shop
# (docs/how-to/access.md). Try: tendril get services -A; tendril logs web -n blog
apiVersion: tendril/v1
kind: Namespace
metadata:
  name: shop
---
apiVersion: tendril/v1
kind: Namespace
metadata:
  name: blog
---
apiVersion: tendril/v1
kind: Service
metadata:
  name: catalog
  namespace: shop
spec:
  runtime: javascript
  script: |
    import { createServer } from 'node:http';
    createServer((_, response) => response.end('3 books')).listen(process.env.PORT);
  ports:
    - reach: services # closed for all but the services that use it
  sharedWith: [blog]
---
apiVersion: tendril/v1
kind: Service
metadata:
  name: web
  namespace: shop
spec:
  runtime: javascript
  script: |
    const ask = () => fetch(`http://${process.env.CATALOG_ADDRESS}`).then((answer) => answer.text());
    setInterval(() => ask().then(console.log, () => console.log('no catalog')), 2000);
  uses:
    - service: catalog
---
apiVersion: tendril/v1
kind: Service
metadata:
  name: web
  namespace: blog
spec:
  runtime: javascript
  script: |
    const ask = () => fetch(`http://${process.env.CATALOG_SHOP_ADDRESS}`).then((answer) => answer.text());
    setInterval(() => ask().then(console.log, () => console.log('no catalog')), 2000);
  uses:
    - service: catalog.shop
