# A command replaces the image's CMD, and an entrypoint clears it.
services:
  new-command:
    image: probe-defaults:1
    command: [from the file]
  new-entrypoint:
    image: probe-defaults:1
    entrypoint: [probe, echo only]
  no-entrypoint:
    image: probe-defaults:1
    entrypoint: []
    command: [probe, id; pwd]
