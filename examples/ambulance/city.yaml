# An ordinary day in Milan: the city's services fill the only node of a hospital.
# Try: npm start -- --example ambulance
apiVersion: tendril/v1
kind: Namespace
metadata: { name: city }
spec:
  maxPriority: 100
---
apiVersion: tendril/v1
kind: Service
metadata: { name: records, namespace: city }
spec:
  runtime: process
  command: [sleep, '1000000']
  resources: { cpu: 400m }
  placement: { site: hospital }
  volumes: [{ name: data, path: data }] # an instance with data is never preempted
---
apiVersion: tendril/v1
kind: Service
metadata: { name: statistics, namespace: city }
spec:
  runtime: process
  command: [sleep, '1000000']
  replicas: 2
  resources: { cpu: 300m }
  placement: { site: hospital }
