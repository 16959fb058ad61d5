# The host and domain names.
services:
  app:
    image: probe:1
    command: [probe, 'hostname; cat /proc/sys/kernel/domainname']
    hostname: till
    domainname: shop.example
