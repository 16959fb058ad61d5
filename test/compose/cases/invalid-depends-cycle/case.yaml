error: cycle
