/** The package for Debian and its relatives: the program, Node, and a unit for systemd. */
import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { OLDEST, root } from '../steps/root.mjs';
import { installWithNode, MODIFIED_SECONDS, manifest } from './contents.mjs';

/** Where the files of scripts/packages/debian/ go. */
const PLACES = {
  'tendril.service': 'lib/systemd/system/tendril.service',
  default: 'etc/default/tendril',
  postinst: 'DEBIAN/postinst',
  prerm: 'DEBIAN/prerm',
};

export function buildDeb(target, work, out) {
  const architecture = target.architecture.name;
  // For dpkg, a tilde marks a pre-release.
  const version = manifest.version.replace('-', '~');
  const needsAtomic = target.node.systemLibraries.has('libatomic.so.1');
  const atLeast = (name) => `${name} (>= ${OLDEST[name].version})`;
  // Docker's containerd.io provides runc without a version, and apt would remove it for runc.
  const runtime = `${atLeast('crun')} | ${atLeast('runc')} | containerd.io`;
  installWithNode(target, work);
  chmodSync(work, 0o755);
  for (const [name, place] of Object.entries(PLACES))
    cpSync(join(root, 'scripts/packages/debian', name), join(work, place));
  const control = {
    Package: 'tendril',
    Version: version,
    Architecture: architecture,
    Maintainer: 'The Tendril authors',
    Section: 'admin',
    Priority: 'optional',
    Depends: `libc6 (>= ${target.node.glibc}), libgcc-s1, libstdc++6, mount, ${runtime}, dnsmasq-base (>= 2.90), nftables, ${atLeast('restic')}${needsAtomic ? ', libatomic1' : ''}`,
    Recommends: 'ca-certificates, git, iproute2, openssh-client, rsync, tini',
    Suggests: 'docker.io, python3',
    Description: `orchestrator for the edge\n ${manifest.description}`,
  };
  const lines = Object.entries(control).map(([field, value]) => `${field}: ${value}\n`);
  writeFileSync(join(work, 'DEBIAN/control'), lines.join(''));
  writeFileSync(join(work, 'DEBIAN/conffiles'), `/${PLACES.default}\n`);
  const file = join(out, `tendril_${version}_${architecture}.deb`);
  execFileSync('dpkg-deb', ['--root-owner-group', '-Zgzip', '-z6', '--build', work, file], {
    env: { ...process.env, SOURCE_DATE_EPOCH: String(MODIFIED_SECONDS) },
  });
  return file;
}
