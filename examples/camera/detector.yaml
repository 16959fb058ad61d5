# Counts the parcels on a conveyor belt, on any node that has a camera above the belt.
# `npm start -- --example camera` runs it with simulated cameras.
#
#   tendril artifact put detect examples/camera/detect.py
#   tendril apply -f examples/camera/detector.yaml --wait
#
apiVersion: tendril/v1
kind: Service
metadata: { name: detector }
spec:
  runtime: process
  # Debian's python3-opencv is installed only for this Python, which may not be first in PATH.
  command: [/usr/bin/python3, detect.py]
  artifacts: [{ name: detect, path: detect.py }]
  ports: [{ name: http }]
  resources:
    cpu: 500m
    memory: 384Mi
    # Nodes offer it with `tendril up --device belt-camera=PATH`. The kind `camera` would match any
    # camera, including your laptop's.
    devices: { belt-camera: 1 }
