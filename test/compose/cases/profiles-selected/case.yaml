profiles: [debug]
