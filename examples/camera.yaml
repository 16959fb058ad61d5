# One instance on each node with a camera. It has the camera for itself.
apiVersion: tendril/v1
kind: Service
metadata:
  name: camera
spec:
  runtime: process
  command:
    - sh
    - -c
    - exec ffmpeg -nostdin -f v4l2 -i "$DEVICE_CAMERA" -r 1/10 -update 1 -y latest.jpg
  replicas: per-node
  resources:
    cpu: 0.5
    devices: { camera: 1 }
