# Topics on Mosquitto: a broker at every site, bridged to one at head office. Each shop's sales
# reach head office at least once. docs/how-to/topics.md explains it.
#
#   apt-get install mosquitto mosquitto-clients       # on each machine
#   tendril node label NODE head-office=yes           # one of the root's own nodes
#   tendril apply -f examples/topics --wait
#
apiVersion: tendril/v1
kind: Service
metadata: { name: hub }
spec:
  placement: { labels: { head-office: "yes" } }
  ports: [{ name: mqtt }]
  resources: { cpu: 50m, memory: 64Mi }
  runtime: process
  command:
    - sh
    - -c
    - |
      cat > mosquitto.conf <<END
      listener $PORT 127.0.0.1
      allow_anonymous true
      connection_messages false
      END
      PATH=$PATH:/usr/sbin exec mosquitto -c mosquitto.conf
---
apiVersion: tendril/v1
kind: Service
metadata: { name: broker }
spec:
  replicas: per-site
  uses: [{ service: hub }]            # sets HUB_ADDRESS
  env:
    SHOP: ${site.name}
  ports: [{ name: mqtt }]
  resources: { cpu: 50m, memory: 64Mi }
  runtime: process
  # The brokers store nothing, so a power cut cannot damage them. The till keeps the sales.
  command:
    - sh
    - -c
    - |
      cat > mosquitto.conf <<END
      listener $PORT 127.0.0.1
      allow_anonymous true
      connection_messages false

      connection hub
      address $HUB_ADDRESS
      remote_clientid $SHOP-$TENDRIL_INSTANCE
      cleansession true
      keepalive_interval 30
      restart_timeout 5
      topic sales/$SHOP out 1
      topic receipts/$SHOP in 1
      topic news/# in 1
      END
      PATH=$PATH:/usr/sbin exec mosquitto -c mosquitto.conf
---
apiVersion: tendril/v1
kind: Service
metadata: { name: shop-till }
spec:
  replicas: per-site
  uses: [{ service: broker }]         # the broker at the same site
  env:
    SHOP: ${site.name}
  volumes: [{ name: outbox, path: data }]
  ports: [{ name: http }]
  resources: { cpu: 50m, memory: 192Mi }
  runtime: javascript
  scriptFile: ./till.mjs
---
apiVersion: tendril/v1
kind: Service
metadata: { name: ledger }
spec:
  placement: { labels: { head-office: "yes" } }
  uses: [{ service: hub }]
  volumes: [{ name: sales, path: data }]
  ports: [{ name: http }]
  resources: { cpu: 50m, memory: 192Mi }
  runtime: javascript
  scriptFile: ./ledger.mjs
