# Records the trips of vehicles, and follows them from city to city.
# `npm start -- --example vehicle` runs it in a simulated network.
#
#   tendril artifact put library library
#   tendril apply -f examples/vehicle/trip.yaml --wait
#
apiVersion: tendril/v1
kind: Service
metadata: { name: trip }
spec:
  runtime: javascript
  scriptFile: ./trip.mjs
  artifacts: [{ name: library, path: library }]
  env: { CITY: "${site.name}" }
  ports: [{ name: http, hostPort: 8080 }]
  resources: { cpu: 250m, memory: 128Mi }
  placement:                # the first instance starts in Hamburg
    policy: nearest
    near: { latitude: 53.55, longitude: 9.99 }
  selfOrganising:
    max: 3
    latency: 50ms           # a user with a longer round trip gets a nearer instance
    idleAfter: 10s          # short, so that you can watch the old instance stop
