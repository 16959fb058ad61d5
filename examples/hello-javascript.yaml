# A web server in JavaScript. It runs on the Node that runs tendril.
#
#   tendril apply -f examples/hello-javascript.yaml --wait
#   tendril get instances
#
apiVersion: tendril/v1
kind: Service
metadata:
  name: hello-javascript
  labels: { example: hello-javascript }
spec:
  runtime: javascript                        # the node needs nothing installed
  scriptFile: ./hello-javascript/server.mjs  # relative to this file; `apply` sends its text
  ports:
    - name: http
  resources:
    cpu: 50m
    memory: 64Mi
