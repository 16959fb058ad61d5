/**
 * The `/etc/hosts` of an instance that uses services: the names of those services, followed by the
 * machine's own hosts file. It is stored in the instance's folder and mounted over `/etc/hosts`
 * (isolation.ts).
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { InstanceNetwork } from '../../ports/runtime.ts';
import type { InstanceFolders } from '../shared/supervisor/instance.ts';
import type { RunAs } from './launcher.ts';

const FILE = 'hosts';
const OF_MACHINE = '/etc/hosts';

export function writeHostsFile(
  { own }: InstanceFolders,
  hosts: InstanceNetwork['hosts'] = {},
): void {
  const file = join(own, FILE);
  rmSync(file, { force: true });
  // If the machine has no `/etc/hosts`, there is nothing to mount the file over.
  if (Object.keys(hosts).length === 0 || !existsSync(OF_MACHINE)) return;
  const lines = Object.entries(hosts).map(([name, address]) => `${address}\t${name}\n`);
  writeFileSync(file, `${lines.join('')}${readFileSync(OF_MACHINE, 'utf8')}`, { mode: 0o644 });
}

/**
 * The path of the hosts file in the instance's mount namespace. Null if the instance uses the
 * machine's file.
 */
export function hostsFileOf({ own }: InstanceFolders, { folders }: RunAs): string | null {
  return existsSync(join(own, FILE)) ? join(folders.own, FILE) : null;
}
