# The out-of-memory score.
services:
  app:
    image: probe:1
    command: [probe, 'cat /proc/self/oom_score_adj']
    oom_score_adj: 321
