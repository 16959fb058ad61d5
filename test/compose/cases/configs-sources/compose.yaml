# Configs come from a file, from inline content and from a variable.
services:
  app:
    image: probe:1
    command: [probe, 'cat /from-file /etc/inline.conf /from-env; echo; stat -c "%a %u:%g" /etc/inline.conf']
    configs:
      - from-file
      - { source: inline, target: /etc/inline.conf, mode: 0440, uid: "1000", gid: "20" }
      - from-env
configs:
  from-file: { file: ./app.conf }
  inline: { content: "level = ${LEVEL}\n" }
  from-env: { environment: MOTD }
