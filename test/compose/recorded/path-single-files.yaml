started:
  app:
    engine:
      Command:
        - /start.sh
      Image: probe:1
    output:
      - /start.sh 755
      - /etc/app/key.txt 600
      - ${site.name} and $HOME are not expanded
      - done
    state: running
