/** Shell scripts that copy a stopped orchestrator's files, as a general backup tool would. */
interface CopyFolders {
  readonly data: string;
  readonly backups: string;
}

export function archiveScript({ backups, data }: CopyFolders): string {
  const files = 'format.json documents log $(ls -d blobs 2>/dev/null)';
  return `cd ${data}; tar -czf ${backups}/tendril.tgz ${files}; sync -f ${backups}`;
}

export function extractScript({ backups, data }: CopyFolders): string {
  return `mkdir -p -m 700 ${data}; cd ${data}; tar -xzf ${backups}/tendril.tgz; sync -f .`;
}
