# A till that runs at every site and records its sales in a volume. The tutorial
# docs/tutorials/three-shops.md deploys it.
#
apiVersion: tendril/v1
kind: ValueSet
metadata: { name: defaults }
spec:
  values: { VAT: "19" }
---
apiVersion: tendril/v1
kind: Secret
metadata: { name: payment }
spec:
  data: { PAYMENT_KEY: demo }
---
apiVersion: tendril/v1
kind: Service
metadata: { name: till }
spec:
  replicas: per-site                  # one instance at every site
  env:
    SHOP: ${site.name}                # each site fills in its own name
    VAT: ${site.values.VAT}           # and its own value
    VERSION: v1
  secrets: [{ name: payment }]        # sets PAYMENT_KEY
  volumes: [{ name: sales, path: data }]
  ports: [{ name: http }]
  resources: { cpu: 50m, memory: 128Mi }
  update: { provenAfter: 1s }         # the default is 10s
  runtime: javascript                 # runs on the Node that runs tendril
  script: |
    import { appendFileSync, readFileSync } from 'node:fs';
    import { createServer } from 'node:http';

    const { PAYMENT_KEY, PORT, SHOP, VAT, VERSION } = process.env;
    const fail = (message) => {
      console.error(message);
      process.exit(1);
    };
    if (VERSION === 'broken') fail('cannot find the price list');
    console.log(`till ${VERSION} is open`);
    createServer(({ url }, response) => {
      if (url === '/crash') return response.end(() => fail('out of paper'));
      if (url === '/settings') return response.end(`${SHOP}: VAT ${VAT} %, key ${PAYMENT_KEY}\n`);
      if (url !== '/sell') return response.end('ok\n');
      appendFileSync('data/sales', `${new Date().toISOString()}\n`);
      const count = readFileSync('data/sales', 'utf8').trim().split('\n').length;
      response.end(`${SHOP}: sale ${count} (till ${VERSION})\n`);
    }).listen(PORT);
