apiVersion: tendril/v1
kind: Config
metadata:
  name: settings          # becomes guestbook-settings
spec:
  data: { GREETING: Welcome }
