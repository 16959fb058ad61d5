# Serves a patient's pulse, with made-up readings, from the cluster of ambulances.yaml.
apiVersion: tendril/v1
kind: Service
metadata: { name: vitals, namespace: city }
spec:
  runtime: javascript
  script: |
    import { createServer } from 'node:http';
    const pulse = () => 90 + Math.round(Math.random() * 20);
    createServer((_, response) => response.end(`pulse ${pulse()}`)).listen(process.env.PORT);
  ports: [{ name: http }]
  priority: 100
  placement: { labels: { region: north } }
