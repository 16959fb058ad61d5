# The old container gets its stop signal and exits before the new one starts.
services:
  app:
    image: probe:1
    command:
      - probe
      - |
        trap 'sleep 1; echo stop $$REVISION >> /data/log; exit' USR1
        echo start $$REVISION >> /data/log
        cat /data/log
    environment: { REVISION: "${REVISION:-1}" }
    stop_signal: SIGUSR1
    stop_grace_period: 30s
    volumes: ["data:/data"]
volumes: { data: {} }
