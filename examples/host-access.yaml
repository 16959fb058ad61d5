# A namespace whose developers may use one folder, one serial port and cameras.
apiVersion: tendril/v1
kind: Namespace
metadata:
  name: sensors
spec:
  allow:
    mounts:
      - path: /srv/sensors
    devices: [/dev/ttyUSB0, camera]
