# Kernel parameters of the container's network.
services:
  app:
    image: probe:1
    command: [probe, 'sysctl net.core.somaxconn net.ipv4.tcp_syncookies']
    sysctls: { net.core.somaxconn: 777, net.ipv4.tcp_syncookies: 0 }
