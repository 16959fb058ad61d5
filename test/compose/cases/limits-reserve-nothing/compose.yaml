# The limits of all services add up to more than the node has.
x-app: &app
  image: probe:1
  deploy:
    resources:
      limits: { cpus: "1", memory: 1g, pids: 64 }
services:
  one: *app
  two: *app
  three: *app
