# An included project has its own folder and .env, and shares the default network.
include: [db/compose.yaml]
services:
  client:
    image: probe:1
    command: [probe, 'fetch db']
    depends_on: [db]
