/**
 * A future version of tendril: this checkout with the next protocol version (ADR 0005). It treats
 * configs as new in that version, and sends a field that this one lacks. Tests of an upgrade to
 * this checkout use earlier-release.ts instead.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { PROTOCOL_VERSION } from '../../src/core/model/protocol-version.ts';
import type { SourceFault } from '../sim/broken-program.ts';
import { buildPatched } from './patched-build.ts';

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

/**
 * Builds the next release, without its dashboard, before the tests of the calling file. The paths
 * are set once `beforeAll` has run.
 */
export function useNextRelease(): { readonly program: string; readonly dist: string } {
  const release = { program: '', dist: '' };
  let folder = '';
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'tendril-next-'));
    release.program = await buildPatched(folder, CHANGES, NEXT_VERSION);
    release.dist = join(folder, 'dist');
  }, 180_000);
  afterAll(() => rm(folder, { recursive: true, force: true }));
  return release;
}
