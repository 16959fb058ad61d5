# A till that runs at every site and records its sales in a volume. The tutorial
# docs/tutorials/three-shops.md deploys it.
#
apiVersion: tendril/v1
kind: Service
metadata: { name: till }
spec:
  replicas: per-site               # one instance at every site
  env:
    SHOP: ${cluster.name}             # each site fills in its own name
    VERSION: v1
  volumes: [{ name: sales, path: data }]
  ports: [{ name: http }]
  resources: { cpu: 50m, memory: 128Mi }
  update: { provenAfter: 1s }         # the default is 10s
  runtime: javascript                 # runs on the Node that runs tendril
  script: |
    import { appendFileSync, readFileSync } from 'node:fs';
    import { createServer } from 'node:http';

    const { PORT, SHOP, VERSION } = process.env;
    createServer(({ url }, response) => {
      if (url === '/crash') return response.end(() => process.exit(1));
      if (url !== '/sell') return response.end('ok\n');
      appendFileSync('data/sales', `${new Date().toISOString()}\n`);
      const count = readFileSync('data/sales', 'utf8').trim().split('\n').length;
      response.end(`${SHOP}: sale ${count} (till ${VERSION})\n`);
    }).listen(PORT);
