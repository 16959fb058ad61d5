# Two services depend on each other.
services:
  one:
    image: probe:1
    depends_on: [two]
  two:
    image: probe:1
    depends_on: [one]
