# A team with its namespace, and a role for changing services and reading their output.
# Give Sam a token with: tendril token create --user sam
# quota.yaml declares the same namespace, so applying this file after it removes the quota.
apiVersion: tendril/v1
kind: Namespace
metadata:
  name: shop
---
apiVersion: tendril/v1
kind: Role
metadata:
  name: on-call
spec:
  permissions: [services.read, services.write, logs.read, nodes.read]
---
apiVersion: tendril/v1
kind: User
metadata:
  name: sam
---
apiVersion: tendril/v1
kind: RoleBinding
metadata:
  name: shop-on-call
spec:
  role: on-call
  users: [sam]
  namespaces: [shop]
