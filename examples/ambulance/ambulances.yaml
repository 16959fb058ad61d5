# The computers of two ambulances form a cluster that runs only the city's work.
apiVersion: tendril/v1
kind: Topology
metadata: { name: rescue, namespace: city }
spec:
  dedicated: true
  regions:
    north:
      a: { select: os=linux, count: 2 }
