# A custom kind, and a user for controller.mjs that may only read banners and write their status.
# Create its token with: tendril token create --user banner-controller
apiVersion: tendril/v1
kind: Kind
metadata:
  name: Banner
spec:
  schema:
    type: object
    required: [text]
    additionalProperties: false
    properties:
      text: { type: string, maxLength: 80 }
      colour: { type: string, pattern: '^#[0-9a-f]{6}$' }
---
apiVersion: tendril/v1
kind: Role
metadata:
  name: banner-controller
spec:
  permissions: [Banner.read, Banner.status]
---
apiVersion: tendril/v1
kind: User
metadata:
  name: banner-controller
---
apiVersion: tendril/v1
kind: RoleBinding
metadata:
  name: banner-controller
spec:
  role: banner-controller
  users: [banner-controller]
