# The options of a tmpfs, in the short and the long syntax.
services:
  app:
    image: probe:1
    command:
      - probe
      - |
        stat -c "%n %a %u" /short /long
        df -k /short /long | awk 'NR > 1 { print $$2 }'
        grep " /short " /proc/mounts | grep -c noexec
    tmpfs: ["/short:size=2m,mode=700,uid=1000,exec"]
    volumes:
      - { type: tmpfs, target: /long, tmpfs: { size: 4m } }
