env: { LEVEL: "2", MOTD: from a variable }
