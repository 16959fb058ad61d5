# A container in Garching: the web server of busybox.
#
#   tendril node label NODE location=Garching
#   tendril apply -f examples/hello-container.yaml --wait
#   tendril describe service hello-container     # why it does not run
#
apiVersion: tendril/v1
kind: Service
metadata:
  name: hello-container
  labels: { example: hello-container }
spec:
  runtime: container
  image: busybox:1.36
  command:
    - sh
    - -c
    - |
      mkdir /www && echo "Hello from a container, $TENDRIL_INSTANCE" > /www/index.html
      exec httpd -f -p 8080 -h /www
  ports:
    - name: http
      containerPort: 8080         # port in the container; the node chooses a free port outside
      reach: network              # open it to other machines
  resources:
    cpu: 100m
    memory: 32Mi
  placement:
    location: Garching            # a site with this name, or nodes with the label location=Garching
  stopGrace: 1s                   # busybox's httpd ignores SIGTERM as the first process of a container
