# The size of /dev/shm.
services:
  app:
    image: probe:1
    command: [probe, 'df -k /dev/shm | grep -o " 131072 "']
    shm_size: 128mb
