update: {}
