# A small shop at every site: a web server, an API and a Redis on each machine with the label
# shop=yes, each with settings of its own.
#
#   apt-get install redis-server                      # on these machines
#   tendril up --label shop=yes ...
#   tendril apply -f examples/shop.yaml --wait
#   curl http://localhost:18080                       # on each of them
#
apiVersion: tendril/v1
kind: Config
metadata: { name: shop }
spec:
  data:
    # Each node fills in its own values.
    TITLE: Welcome to the shop at ${site.name}, served by ${node.name}
    REDIS_PORT: "16379"
    API_PORT: "18081"
---
apiVersion: tendril/v1
kind: Secret
metadata: { name: shop }
spec:
  data:
    REDIS_PASSWORD: change-me
---
apiVersion: tendril/v1
kind: Service
metadata: { name: shop-redis, labels: { app: shop } }
spec:
  runtime: process
  command:
    - sh
    - -c
    - echo "requirepass $REDIS_PASSWORD" | exec redis-server - --port "$PORT" --bind 127.0.0.1 --save ''
  replicas: per-node
  ports: [{ name: redis, hostPort: 16379 }]
  placement: { labels: { shop: "yes" } }
  secrets: [{ name: shop }]
---
apiVersion: tendril/v1
kind: Service
metadata: { name: shop-api, labels: { app: shop } }
spec:
  runtime: python
  script: |
    # Counts the orders in Redis.
    import http.server, os, socket

    def redis(*commands):
        with socket.create_connection(('127.0.0.1', int(os.environ['REDIS_PORT'])), 2) as link:
            answers = link.makefile('r')
            for command in (f"AUTH {os.environ['REDIS_PASSWORD']}", *commands):
                link.sendall(f'{command}\r\n'.encode())
                answer = answers.readline().strip()
                if answer.startswith('-'):
                    raise RuntimeError(answer)
            return answer.lstrip(':')

    class Orders(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            try:
                status, text = 200, redis('INCR orders')
            except (OSError, RuntimeError) as error:
                status, text = 503, str(error)
            self.send_response(status)
            self.end_headers()
            self.wfile.write(text.encode())

    http.server.HTTPServer(('127.0.0.1', int(os.environ['PORT'])), Orders).serve_forever()
  replicas: per-node
  ports: [{ name: api, hostPort: 18081 }]
  placement: { labels: { shop: "yes" } }
  configs: [{ name: shop }]
  secrets: [{ name: shop }]
---
apiVersion: tendril/v1
kind: Service
metadata: { name: shop-web, labels: { app: shop } }
spec:
  runtime: python
  script: |
    import http.server, os, urllib.request

    class Shop(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            api = f"http://127.0.0.1:{os.environ['API_PORT']}"
            try:
                number = urllib.request.urlopen(api, timeout=3).read().decode()
                status, text = 200, f"{os.environ['TITLE']}. You have order {number}.\n"
            except OSError as error:
                status, text = 503, f'The shop is closed: {error}\n'
            self.send_response(status)
            self.end_headers()
            self.wfile.write(text.encode())

    http.server.HTTPServer(('', int(os.environ['PORT'])), Shop).serve_forever()
  replicas: per-node
  ports: [{ name: web, hostPort: 18080 }]
  placement: { labels: { shop: "yes" } }
  configs: [{ name: shop }]
