modes: { conf/.hidden: "644", conf/app.conf: "640", conf/hooks/start: "750" }
