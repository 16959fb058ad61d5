# A cluster of milan.yaml gets more free nodes while it is busy. See docs/how-to/micro-clouds.md.
apiVersion: tendril/v1
kind: ScalingPolicy
metadata:
  name: milan-m1
spec:
  cluster: milan/north/m1
  min: 2
  max: 6
  up: { cpu: 75%, memory: 80%, for: 2m }
  down: { cpu: 30%, memory: 40%, for: 15m }
  prefer: 'memory>=4GB'
