/** Finds out whether the machine has a container engine, even one that is not running. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { readOrNull } from '../../shared/linux/proc.ts';

const FOLDERS = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin'];
const OTHER_PATHS = ['/var/run/docker.sock', '/run/podman/podman.sock', '/snap/bin/docker'];
/** These processes keep containers running after their engine has been uninstalled. */
const MONITORS = ['containerd-shim\n', 'conmon\n'];

export function isEngineInstalled(dockerHost: string | undefined): boolean {
  if (dockerHost || process.platform !== 'linux') return true;
  const folders = [...FOLDERS, ...(process.env.PATH ?? '').split(':').filter(Boolean)];
  const programs = folders.flatMap((folder) => [join(folder, 'dockerd'), join(folder, 'podman')]);
  return (
    [...OTHER_PATHS, ...programs].some(existsSync) ||
    (existsSync('/proc') &&
      readdirSync('/proc').some((pid) => MONITORS.includes(readOrNull(`/proc/${pid}/comm`) ?? '')))
  );
}
