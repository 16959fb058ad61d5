name: Feature request
description: Tendril cannot do something that you need.
labels: [enhancement]
body:
  - type: textarea
    id: goal
    attributes:
      label: What are you trying to do?
      description: Describe your sites, your services, and how you work around the problem today.
    validations:
      required: true
  - type: textarea
    id: proposal
    attributes:
      label: How could it work?
      description: Sketch a command or a manifest, or name a tool that does this well.
