# A default for all sites, and another value for the Sites with the label country=at.
# Services use it as ${site.values.VAT}. See docs/how-to/settings.md.
apiVersion: tendril/v1
kind: ValueSet
metadata:
  name: defaults
spec:
  values: { VAT: "19" }
---
apiVersion: tendril/v1
kind: ValueSet
metadata:
  name: austria
spec:
  sites: country=at
  values: { VAT: "20" }
