# A device appears under another path, and a cgroup rule allows more.
services:
  app:
    image: probe:1
    command: [probe, 'stat -c "%F %t:%T" /dev/scale']
    devices: ["/dev/zero:/dev/scale"]
    device_cgroup_rules: ["c 188:* rmw"]
