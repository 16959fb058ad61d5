/** Lets the demo run its container without an engine, and if possible without a registry. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { detectOci, findInstalled } from '../adapters/oci/machine-support.ts';
import { hashOf } from '../cli/file-hash.ts';
import { canonicalArchitecture } from '../core/capacity/architecture.ts';
import { environmentOf } from './edge.ts';
import { BIN_DIRECTORY } from './plan.ts';

const run = promisify(execFile);
const IMAGE = 'busybox:local';

export function usesBuiltinBackend(): boolean {
  return !process.env.DOCKER_HOST && detectOci().available;
}

/** Pushes the machine's own BusyBox as an image. Returns its name, or null if there is none. */
export async function pushBusybox(directory: string): Promise<string | null> {
  const program = findInstalled('busybox');
  if (!program || !(await run(program, ['--list'])).stdout.includes('httpd')) return null;
  const cwd = join(directory, 'image');
  // ldd fails for a static program.
  const { stdout } = await run('ldd', [program]).catch(() => ({ stdout: '' }));
  for (const library of stdout.split(/\s/).filter((one) => one.startsWith('/') && existsSync(one)))
    await cp(library, join(cwd, 'root', library), { dereference: true });
  await cp(program, join(cwd, 'root/bin/busybox'), { dereference: true });
  for (const name of ['cat', 'httpd', 'ls', 'mkdir', 'sh'])
    await symlink('busybox', join(cwd, 'root/bin', name));
  await run('tar', ['-cf', 'layer.tar', '-C', 'root', '.'], { cwd });
  const { sha256 } = await hashOf(join(cwd, 'layer.tar'));
  const files = {
    'config.json': {
      architecture: canonicalArchitecture(process.arch),
      os: 'linux',
      config: {},
      rootfs: { type: 'layers', diff_ids: [`sha256:${sha256}`] },
    },
    'manifest.json': [{ Config: 'config.json', RepoTags: [IMAGE], Layers: ['layer.tar'] }],
  };
  for (const [name, content] of Object.entries(files))
    await writeFile(join(cwd, name), JSON.stringify(content));
  await run('tar', ['-cf', 'image.tar', 'layer.tar', ...Object.keys(files)], { cwd });
  const push = [join(BIN_DIRECTORY, 'tendril'), 'image', 'push', IMAGE, '--archive', 'image.tar'];
  await run(process.execPath, push, { cwd, env: environmentOf(directory) });
  return IMAGE;
}
