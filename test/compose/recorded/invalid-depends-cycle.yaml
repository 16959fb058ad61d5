rejected: true
