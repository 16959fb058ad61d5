# Data in every kind of mount survives an update, and other files do not.
services:
  app:
    image: probe-volume:1
    command:
      - probe
      - |
        for folder in /named /anonymous /data /relative /absolute /var; do
          echo $$REVISION >> $$folder/log
          echo $$folder $$(cat $$folder/log)
        done
    environment: { REVISION: "${REVISION:-1}" }
    volumes: ["named:/named", /anonymous, "./state:/relative", "${HOST_FOLDER}:/absolute"]
volumes: { named: {} }
