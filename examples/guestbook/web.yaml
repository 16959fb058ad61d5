apiVersion: tendril/v1
kind: Service
metadata:
  name: web               # becomes guestbook-web
spec:
  runtime: javascript
  script: |
    import { appendFileSync, readFileSync } from 'node:fs';
    import { createServer } from 'node:http';
    createServer((request, response) => {
      appendFileSync('data/visits', `${new Date().toISOString()}\n`);
      response.end(`${process.env.GREETING}\n${readFileSync('data/visits')}`);
    }).listen(process.env.PORT, () => console.log(process.env.GREETING));
  ports:
    - name: http
  configs:
    - name: settings      # the member of this application
  volumes:
    - { name: data, path: data }
