started:
  app:
    engine:
      Command:
        - probe
        - |
          for folder in /named /anonymous /data /relative /absolute /var; do
            echo $REVISION >> $folder/log
            echo $folder $(cat $folder/log)
          done
      Env:
        - REVISION=1
      Image: probe-volume:1
    output:
      - /named 1
      - /anonymous 1
      - /data 1
      - /relative 1
      - /absolute 1
      - /var 1
      - done
    state: running
updated:
  app:
    engine:
      Command:
        - probe
        - |
          for folder in /named /anonymous /data /relative /absolute /var; do
            echo $REVISION >> $folder/log
            echo $folder $(cat $folder/log)
          done
      Env:
        - REVISION=2
      Image: probe-volume:1
    output:
      - /named 1 2
      - /anonymous 1 2
      - /data 1 2
      - /relative 1 2
      - /absolute 1 2
      - /var 2
      - done
    restarted: true
    state: running
