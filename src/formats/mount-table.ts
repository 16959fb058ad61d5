/** Parses the mount table of a process (proc_pid_mountinfo(5)). */

export interface MountEntry {
  readonly id: string;
  readonly parentId: string;
  /** The mount point, below the root of the process. */
  readonly point: string;
  /** The folder of the file system that is mounted. */
  readonly root: string;
  readonly type: string;
  readonly isReadOnly: boolean;
}

export function parseMountTable(table: string): MountEntry[] {
  return table.split('\n').flatMap((line) => {
    const fields = line.split(' ');
    const [id = '', parentId = '', , root = '', escaped, options = ''] = fields;
    if (escaped === undefined) return [];
    const point = escaped.replace(/\\([0-7]{3})/g, (_, octal: string) =>
      String.fromCharCode(Number.parseInt(octal, 8)),
    );
    const type = fields[fields.indexOf('-') + 1] ?? '';
    return { id, parentId, point, root, type, isReadOnly: options.startsWith('ro') };
  });
}
