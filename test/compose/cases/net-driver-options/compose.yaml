# Driver options reach the network.
services:
  app:
    image: probe:1
    command: [probe, 'cat /sys/class/net/eth0/mtu']
networks:
  default:
    driver: bridge
    driver_opts: { com.docker.network.driver.mtu: 1300 }
