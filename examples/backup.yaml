# A task that runs every night, and on request. To back up volumes, see docs/how-to/backups.md.
#   tendril apply -f examples/backup.yaml
#   tendril task submit backup -p FOLDER=/etc/ssl/certs --follow
apiVersion: tendril/v1
kind: Task
metadata: { name: backup }
spec:
  runtime: process
  command: [sh, -c, 'tar czf backup.tar.gz -C "$FOLDER" . && ls -l backup.tar.gz']
  parameters: { FOLDER: /etc/ssl/certs }
  timeout: 10m
  retries: 2
  schedule: { cron: '0 3 * * *', timeZone: Europe/Rome }
