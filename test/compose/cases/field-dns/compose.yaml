# Name servers, search domains and resolver options.
services:
  app:
    image: probe:1
    command: [probe, 'grep ^search /etc/resolv.conf; grep -o timeout:1 /etc/resolv.conf']
    dns: 192.0.2.53
    dns_search: [shop.example, example]
    dns_opt: ["timeout:1"]
