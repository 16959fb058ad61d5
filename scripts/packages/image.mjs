/**
 * The container image, as an archive for `docker load`. It has no base image: its one layer has the
 * program, Node, and the libraries of this machine that Node needs.
 */
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { installWithNode, manifest, nodeLibraries, platform, tar } from './contents.mjs';

/** Images name architectures as Go does. */
const ARCHITECTURES = { x64: 'amd64', ia32: '386' };
/** On Debian: the licences of the libraries. */
const NOTICES = ['libc6', 'libstdc++6'].map((name) => `/usr/share/doc/${name}/copyright`);

export function buildImage(work, out) {
  const system = join(work, 'system');
  installWithNode(system);
  for (const path of [...nodeLibraries(), ...NOTICES.filter((notice) => existsSync(notice))])
    cpSync(path, join(system, path), { dereference: true });
  mkdirSync(join(system, 'var/lib'), { recursive: true });
  mkdirSync(join(system, 'var/lib/tendril'), { mode: 0o700 });
  mkdirSync(join(system, 'tmp'));
  tar(join(work, 'layer.tar'), system, ['.']);

  const layer = createHash('sha256').update(readFileSync(join(work, 'layer.tar')));
  const config = {
    architecture: ARCHITECTURES[process.arch] ?? process.arch,
    os: 'linux',
    config: {
      Entrypoint: ['/usr/bin/tendril'],
      Cmd: ['up'],
      // The context is in the volume, so `docker exec NAME tendril status` works.
      Env: ['PATH=/usr/bin', 'HOME=/', 'TENDRIL_CONFIG=/var/lib/tendril/contexts.yaml'],
      Volumes: { '/var/lib/tendril': {} },
      ExposedPorts: { '7443/tcp': {} },
    },
    rootfs: { type: 'layers', diff_ids: [`sha256:${layer.digest('hex')}`] },
  };
  const tag = `tendril:${manifest.version}`;
  const index = [{ Config: 'config.json', RepoTags: [tag], Layers: ['layer.tar'] }];
  writeFileSync(join(work, 'config.json'), JSON.stringify(config));
  writeFileSync(join(work, 'manifest.json'), JSON.stringify(index));
  const file = join(out, `tendril-${manifest.version}-${platform}.image.tar.gz`);
  tar(file, work, ['manifest.json', 'config.json', 'layer.tar'], '--gzip');
  return file;
}
