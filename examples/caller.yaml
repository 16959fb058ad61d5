# Asks the API for the addresses of web.yaml, and calls one every five seconds. Fill in `env` first.
# A real caller caches the addresses, so that it works while the orchestrator is down, and keeps its
# token in a secret. `uses` is simpler for most services: see docs/how-to/connections.md.
apiVersion: tendril/v1
kind: Service
metadata: { name: caller }
spec:
  runtime: process
  env:
    EDGE_API: https://192.168.1.10:7443   # the orchestrator that has both services
    EDGE_TOKEN: tdl1.…                    # tendril token create --role viewer
    EDGE_CA: |                            # documents/ca.pem in the orchestrator's data directory
      -----BEGIN CERTIFICATE-----
      …
      -----END CERTIFICATE-----
  command:
    - node
    - --eval
    - |
      const https = require('node:https');
      const { EDGE_API, EDGE_TOKEN, EDGE_CA } = process.env;

      function addressesOf(service) {
        return new Promise((resolve, reject) => {
          const options = { ca: EDGE_CA, headers: { authorization: `Bearer ${EDGE_TOKEN}` }, timeout: 5000 };
          const request = https.get(`${EDGE_API}/v1/instances?service=${service}`, options, async (response) => {
            let text = '';
            for await (const piece of response.setEncoding('utf8')) text += piece;
            if (response.statusCode !== 200) return reject(new Error(text));
            // Only instances that are ready have endpoints.
            resolve(JSON.parse(text).items.flatMap(({ endpoints }) => endpoints.map(({ address, port }) => `${address}:${port}`)));
          });
          request.on('error', reject).on('timeout', () => request.destroy(new Error('the API does not answer')));
        });
      }

      async function call() {
        const addresses = await addressesOf('web');
        const address = addresses[Math.floor(Math.random() * addresses.length)];
        if (address === undefined) throw new Error('no instance of web is ready');
        console.log(await (await fetch(`http://${address}/`)).text());
      }

      const callOrSay = () => call().catch((error) => console.log(error.message));
      callOrSay();
      setInterval(callOrSay, 5000);
