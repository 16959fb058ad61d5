/**
 * A second version of tendril for mixed-version tests: this checkout with the next protocol version
 * (ADR 0062). It treats configs as new in that version, and sends a field that this one lacks.
 */
import { execFile } from 'node:child_process';
import { cp, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll } from 'vitest';
import { PROTOCOL_VERSION } from '../../src/core/model/protocol-version.ts';
import { brokenSource, type SourceFault } from '../sim/broken-program.ts';
import { root } from '../tidy/source-files.ts';

export const NEXT_VERSION = '9.0.0';
export const NEXT_PROTOCOL = PROTOCOL_VERSION + 1;

const CHANGES: readonly SourceFault[] = [
  {
    file: 'src/core/model/protocol-version.ts',
    find: `const PROTOCOL_VERSION = ${PROTOCOL_VERSION};`,
    replace: `const PROTOCOL_VERSION = ${NEXT_PROTOCOL};`,
  },
  {
    file: 'src/core/model/protocol-version.ts',
    find: 'files: 1,',
    replace: `files: ${NEXT_PROTOCOL},`,
  },
  { file: 'src/core/kinds/config/kind.ts', find: 'since: 1,', replace: `since: ${NEXT_PROTOCOL},` },
  {
    file: 'src/core/model/messages/messages.ts',
    find: 'export function encodeMessage(',
    replace: `export function encodeMessage(message) {
      return JSON.stringify({ ...JSON.parse(encodeKnownFields(message)), addedLater: true });
    }
    function encodeKnownFields(`,
  },
];

const BUILD_INPUTS = ['bin', 'scripts', 'src', 'package-lock.json', 'tsconfig.json'];

/**
 * Builds the next release, without its dashboard, before the tests of the calling file. The paths
 * are set once `beforeAll` has run.
 */
export function useNextRelease(): { readonly program: string; readonly dist: string } {
  const release = { program: '', dist: '' };
  let folder = '';
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'tendril-next-'));
    await build(folder);
    release.program = join(folder, 'bin/tendril');
    release.dist = join(folder, 'dist');
  }, 180_000);
  afterAll(() => rm(folder, { recursive: true, force: true }));
  return release;
}

async function build(folder: string): Promise<void> {
  for (const name of BUILD_INPUTS)
    await cp(join(root, name), join(folder, name), { recursive: true });
  await symlink(join(root, 'node_modules'), join(folder, 'node_modules'));
  const manifest = JSON.parse(await readFile(join(root, 'package.json'), 'utf8'));
  const renumbered = JSON.stringify({ ...manifest, version: NEXT_VERSION });
  await writeFile(join(folder, 'package.json'), renumbered);
  for (const change of CHANGES) {
    const path = join(folder, change.file);
    await writeFile(path, brokenSource(change, await readFile(path, 'utf8')));
  }
  await promisify(execFile)(process.execPath, [join(folder, 'scripts/build.mjs'), 'tendril']);
}
