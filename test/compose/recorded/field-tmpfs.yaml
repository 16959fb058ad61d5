started:
  app:
    engine:
      Command:
        - probe
        - |
          stat -c "%n %a %u" /short /long
          df -k /short /long | awk 'NR > 1 { print $2 }'
          grep " /short " /proc/mounts | grep -c noexec
      Image: probe:1
    output:
      - /short 700 1000
      - /long 1777 0
      - "2048"
      - "4096"
      - "0"
      - done
    state: running
