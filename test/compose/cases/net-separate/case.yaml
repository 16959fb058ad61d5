startsAlone: true
