# Defaults, alternatives, nesting and escapes.
services:
  app:
    image: probe:1
    environment:
      PLAIN: $SET and ${SET}
      DEFAULT: ${UNSET:-a} ${EMPTY:-b} [${EMPTY-c}]
      ALTERNATIVE: ${SET:+a} [${EMPTY:+b}] ${EMPTY+c}
      NESTED: ${UNSET:-${SET}}
      ESCAPED: $$SET
      PROJECT: ${COMPOSE_PROJECT_NAME}
