# A command string is split into words, but no shell interprets it.
services:
  app:
    image: probe:1
    entrypoint: [sh, -c, 'printf "[%s]\n" "$$@"; exec probe', sh]
    command: one "two words" 'it''s' back\ slash $$HOME "" *
