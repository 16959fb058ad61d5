env: { FROM_SHELL: shell, LEVEL: shell, UNRELATED: shell }
