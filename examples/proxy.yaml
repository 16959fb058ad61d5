# Caddy in front of a service, which may run behind NAT. Use a proxy for more than `publish` does:
# rewriting paths and headers, compression, gRPC and wildcard hosts.
#
#   apt-get install caddy && systemctl disable --now caddy    # on a machine that users reach
#   tendril node label NODE proxy=yes
#   tendril apply -f examples/web.yaml -f examples/proxy.yaml --wait
#   curl http://NODE:18088/hello/
#
apiVersion: tendril/v1
kind: Config
metadata: { name: proxy }
spec:
  data:
    Caddyfile: |
      {
        admin off
      }
      :{$PORT} {
        encode gzip
        handle_path /hello/* {
          # With root and nftables on the node, web:80 leads there, too.
          reverse_proxy {$WEB_ADDRESS}
        }
        handle {
          respond "Nothing is here. Try /hello/." 404
        }
      }
---
apiVersion: tendril/v1
kind: Service
metadata: { name: proxy }
spec:
  runtime: process
  command: [caddy, run, --config, conf/Caddyfile]
  configs: [{ name: proxy, folder: conf }]
  uses: [{ service: web, choose: nearest }]
  ports: [{ name: http, hostPort: 18088 }]
  placement: { labels: { proxy: "yes" } }
  resources: { memory: 128Mi }
