# Releases each commit of a Compose project at every site (docs/how-to/git.md).
# Set your own repository, and first run: tendril user create deployer --role developer
apiVersion: tendril/v1
kind: GitSource
metadata: { name: shop }
spec:
  repository: https://git.example.com/retail/shop.git
  ref: main
  path: deploy
  user: deployer
  compose: { perSite: true }
