error: ask the shop manager
