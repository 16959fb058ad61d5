# Container names, host names, links and names with underscores resolve.
services:
  order_db:
    image: probe:1
    command: [probe, 'serve 80 rows']
    container_name: shop-orders
    hostname: orders-host
  client:
    image: probe:1
    command: [probe, 'fetch order_db; fetch shop-orders; fetch orders-host; fetch legacy']
    links: ["order_db:legacy"]
