version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /docs, /scripts/api-types, /scripts/mutation]
    schedule:
      interval: weekly
    # Most dependencies are bundled into a program that runs as root, so let new releases age first.
    cooldown:
      default-days: 7
    commit-message:
      prefix: deps
    groups:
      # Vitest requires a coverage provider of the same version.
      vitest:
        patterns: [vitest, "@vitest/*"]
      minor-and-patch:
        update-types: [minor, patch]
    ignore:
      # The types follow the oldest supported version of Node.
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    commit-message:
      prefix: ci
    groups:
      actions:
        patterns: ["*"]
