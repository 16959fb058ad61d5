# A service and a task for three gateways with leadership on demand.
# Try: npm start -- --example consensus
apiVersion: tendril/v1
kind: Service
metadata: { name: analytics }
spec:
  runtime: process
  command: [sleep, '86400']
  resources: { cpu: 0.4, memory: 32Mi }
  placement: { policy: least-loaded }
  update: { provenAfter: 1h } # recording that the version works would take another election
---
apiVersion: tendril/v1
kind: Task
metadata: { name: report }
spec:
  runtime: process
  command: [sleep, '2']
  resources: { cpu: 0.25, memory: 16Mi }
