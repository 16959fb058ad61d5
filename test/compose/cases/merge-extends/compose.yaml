# A service extends one in another folder, whose paths are relative to that folder.
services:
  app:
    extends: { file: common/base.yaml, service: base }
    environment: { ROLE: app }
  worker:
    extends: app
    environment: { ROLE: worker }
