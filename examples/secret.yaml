# A program with a password as a variable and a key as a file. It prints their lengths only.
#
#   tendril apply -f examples/secret.yaml --wait
#   tendril logs vault-reader
#   tendril get secret vault -o yaml             # has the names of the values
#
apiVersion: tendril/v1
kind: Secret
metadata:
  name: vault
  labels: { example: secret }
spec:
  data:                           # for real secrets, use dataFiles: see docs/how-to/settings.md
    PASSWORD: change-me
    api.key: change-me-too
---
apiVersion: tendril/v1
kind: Service
metadata:
  name: vault-reader
  labels: { example: secret }
spec:
  runtime: process
  command:
    - sh
    - -c
    - |
      echo "a password of ${#PASSWORD} characters, a key of $(wc -c < keys/api.key)"
      exec sleep 1000000
  secrets:
    - name: vault                 # PASSWORD becomes a variable; api.key is no valid name for one
    - name: vault                 # both become files
      folder: keys
      onChange: none
  resources: { cpu: 10m, memory: 16Mi }
