name: Bug report
description: Tendril does something wrong, or differs from its documentation.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >-
        Issues are public, so remove tokens and secret values from everything that you paste.
        To report a vulnerability, follow SECURITY.md instead.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: How can we reproduce it?
      description: Include the commands, and the manifest or Compose file.
    validations:
      required: true
  - type: textarea
    id: setup
    attributes:
      label: Your setup
      description: >-
        The output of `tendril version` and `tendril doctor`, your Linux distribution and container
        engine, and the number of sites and nodes.
      render: text
    validations:
      required: true
  - type: textarea
    id: logs
    attributes:
      label: Events and logs
      description: >-
        The output of `tendril describe service NAME` and `tendril events`, and of
        `journalctl -u tendril` on the affected node.
      render: text
