# Nodes that can run containers run the first variant. All others run the script.
#   tendril apply -f examples/variants.yaml
#   tendril describe service hello
apiVersion: tendril/v1
kind: Service
metadata:
  name: hello
spec:
  replicas: per-node
  ports: [{ containerPort: 8080, reach: network }]
  variants:
    - runtime: container
      image: busybox:1.36
      command: [sh, -c, 'echo Hello from a container > index.html; exec httpd -f -p $PORT']
    - runtime: javascript
      script: |
        import { createServer } from 'node:http';
        createServer((_, answer) => answer.end('Hello from a script\n')).listen(process.env.PORT);
