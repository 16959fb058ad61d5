/**
 * The container image, as an archive for `docker load`. It has no base image: its one layer has the
 * program, Node, and the system libraries that this Node or one from an upgrade needs.
 */

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { copyRealFile, installWithNode, manifest, nameOf, tar } from './contents.mjs';
import { SYSTEM_LIBRARIES } from './node.mjs';

/** On Debian: the licences of the libraries. */
const NOTICES = ['libc6', 'libstdc++6'].map((name) => `/usr/share/doc/${name}/copyright`);

export function buildImage(target, work, out) {
  const system = join(work, 'system');
  installWithNode(target, system);
  copyLibraries(target.architecture, system);
  for (const path of NOTICES.filter((notice) => existsSync(notice)))
    copyRealFile(path, join(system, path));
  mkdirSync(join(system, 'var/lib'), { recursive: true });
  mkdirSync(join(system, 'var/lib/tendril'), { mode: 0o700 });
  mkdirSync(join(system, 'tmp'));
  tar(join(work, 'layer.tar'), system, ['.']);

  const layer = createHash('sha256').update(readFileSync(join(work, 'layer.tar')));
  const config = {
    architecture: target.architecture.name,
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
  const file = join(out, `${nameOf(target)}.image.tar.gz`);
  tar(file, work, ['manifest.json', 'config.json', 'layer.tar'], '--gzip');
  return file;
}

/** Takes the libraries of this machine, or those that Debian has for cross-compilers. */
function copyLibraries({ loader, name, triplet }, system) {
  const paths = [loader, ...SYSTEM_LIBRARIES.map((library) => `/lib/${triplet}/${library}`)];
  const folder = [`/usr/lib/${triplet}`, `/usr/${triplet}/lib`].find((one) =>
    paths.every((path) => existsSync(join(one, basename(path)))),
  );
  if (folder === undefined)
    throw new Error(
      `the image needs libraries for ${name}: apt install libstdc++6-${name}-cross libatomic1-${name}-cross`,
    );
  for (const path of paths) copyRealFile(join(folder, basename(path)), join(system, path));
}
