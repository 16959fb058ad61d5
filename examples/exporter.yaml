# Sends traces, events and the output of instances from all sites to an OpenTelemetry collector, see
# docs/how-to/alerts.md.
apiVersion: tendril/v1
kind: Exporter
metadata: { name: default }
spec:
  endpoint: http://127.0.0.1:4318
  signals: [traces, events, output]
