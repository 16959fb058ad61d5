started:
  app:
    engine:
      Command:
        - probe
        - |
          trap 'sleep 1; echo stop $REVISION >> /data/log; exit' USR1
          echo start $REVISION >> /data/log
          cat /data/log
      Env:
        - REVISION=1
      Image: probe:1
      StopSignal: SIGUSR1
    output:
      - start 1
      - done
    state: running
updated:
  app:
    engine:
      Command:
        - probe
        - |
          trap 'sleep 1; echo stop $REVISION >> /data/log; exit' USR1
          echo start $REVISION >> /data/log
          cat /data/log
      Env:
        - REVISION=2
      Image: probe:1
      StopSignal: SIGUSR1
    output:
      - start 1
      - stop 1
      - start 2
      - done
    restarted: true
    state: running
