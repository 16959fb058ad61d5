/** What a benchmark needs from the machine. It is checked before anything starts. */
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';

const DEBIAN_PACKAGES = {
  '/usr/bin/python3': 'python3',
  '/usr/sbin/sshd': 'openssh-server',
  'apt-get': 'apt',
  busybox: 'busybox-static',
  caddy: 'caddy',
  'chromium-headless-shell': 'chromium-headless-shell',
  crun: 'crun',
  curl: 'curl',
  debootstrap: 'debootstrap',
  docker: 'docker.io',
  'docker-registry': 'docker-registry',
  dockerd: 'docker.io',
  etcd: 'etcd-server',
  git: 'git',
  haproxy: 'haproxy',
  ip: 'iproute2',
  iptables: 'iptables',
  nft: 'nftables',
  nsenter: 'util-linux',
  openssl: 'openssl',
  pg_ctlcluster: 'postgresql',
  'qemu-system-x86_64': 'qemu-system-x86',
  rclone: 'rclone',
  restic: 'restic',
  rsync: 'rsync',
  runc: 'runc',
  setpriv: 'util-linux',
  skopeo: 'skopeo',
  ssh: 'openssh-client',
  sysctl: 'procps',
  zstd: 'zstd',
} as const;

export type Prerequisite = 'root' | 'compose' | keyof typeof DEBIAN_PACKAGES;

export function isInstalled(program: string): boolean {
  return (process.env.PATH ?? '').split(':').some((folder) => existsSync(resolve(folder, program)));
}

/** One message for each prerequisite that is not met. */
export async function explainMissing(needs: readonly Prerequisite[] = []): Promise<string[]> {
  return (await Promise.all(needs.map(explain))).filter((message) => message !== null);
}

async function explain(need: Prerequisite): Promise<string | null> {
  if (need === 'root')
    return process.getuid?.() === 0 ? null : 'needs root; run it with sudo env "PATH=$PATH"';
  if (need === 'compose') {
    const { findCompose } = await import('../test/compose/compose-program.ts');
    return findCompose(tmpdir()).then(
      () => null,
      (error: Error) => error.message,
    );
  }
  return isInstalled(need) ? null : `needs ${need}; run apt-get install ${DEBIAN_PACKAGES[need]}`;
}
