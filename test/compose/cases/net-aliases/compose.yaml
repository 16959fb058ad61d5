# An alias resolves only in the network for which it is declared.
services:
  db:
    image: probe:1
    command: [probe, 'serve 80 rows']
    networks:
      default: { aliases: [database, db.shop.internal] }
      admin: { aliases: [console] }
  client:
    image: probe:1
    command: [probe, 'fetch database; fetch db.shop.internal; fetch-once console']
networks: { admin: {} }
