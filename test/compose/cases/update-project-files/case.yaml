update:
  env: { REVISION: "2" }
  write: { app.conf: "new file\n", conf/site.conf: "new folder\n" }
