# Extra hosts as a list and as a map.
services:
  list:
    image: probe:1
    command: [probe, 'grep -E "printer|scale" /etc/hosts | sort']
    extra_hosts: ["printer:192.0.2.7", "scale=2001:db8::7"]
  map:
    image: probe:1
    command: [probe, 'grep printer /etc/hosts']
    extra_hosts: { printer: 192.0.2.8 }
