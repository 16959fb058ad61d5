# An absolute path is created on its first use.
services:
  app:
    image: probe:1
    command: [probe, 'stat -c "%a %u:%g" /short /long; writable /short']
    volumes:
      - ${HOST_FOLDER}/short:/short
      - type: bind
        source: ${HOST_FOLDER}/long
        target: /long
        bind: { create_host_path: true }
