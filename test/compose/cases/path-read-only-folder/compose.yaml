# A read-only folder arrives with its subfolders, hidden files and modes.
services:
  app:
    image: probe:1
    command: [probe, 'find /conf -type f | sort | xargs stat -c "%n %a"; /conf/hooks/start; writable /conf']
    volumes: ["./conf:/conf:ro"]
