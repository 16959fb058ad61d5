# Two clusters of free nodes, in two regions of a city. See docs/how-to/micro-clouds.md.
# Start the free nodes first, and apply with --wait: a topology that fails is not retried.
apiVersion: tendril/v1
kind: Topology
metadata:
  name: milan
  labels: { owner: city }
spec:
  regions:
    north:
      m1:
        select: 'os=linux,memory>=1GB'
        count: 3
        labels: { purpose: traffic }
    south:
      m2:
        select: 'os=linux'
        count: 2
