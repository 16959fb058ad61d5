# Another team's service. It would fit on an ambulance, but that cluster is dedicated to the city.
apiVersion: tendril/v1
kind: Service
metadata: { name: adverts }
spec:
  runtime: process
  command: [sleep, '1000000']
  resources: { cpu: 500m }
