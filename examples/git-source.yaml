# Releases each commit of a Compose project at every site (docs/how-to/git.md).
apiVersion: tendril/v1
kind: GitSource
metadata: { name: shop }
spec:
  repository: https://git.example.com/retail/shop.git
  ref: main
  path: deploy
  user: deployer
  compose: { perSite: true }
