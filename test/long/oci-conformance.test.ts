/** The conformance suites of runtimes and containers, without an engine. */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect } from 'vitest';
import { findOciProgram } from '../../src/adapters/oci/machine-support.ts';
import { optionConformance } from '../conformance/container-engine.ts';
import { volumeConformance } from '../conformance/container-volumes.ts';
import { useOciRig } from '../conformance/oci-fixture.ts';
import { runtimeConformance } from '../conformance/runtime.ts';
import { inOwnNetwork } from '../rig/own-network.ts';

const IMAGE = 'busybox:1';

inOwnNetwork('containers conform without an engine', import.meta.filename, () => {
  const rig = useOciRig(IMAGE);
  describe.each(['runc', 'crun'])('%s', (program) => {
    beforeAll(() => choose(program));
    runtimeConformance('container', () => rig.fixture, ' without an engine');
    optionConformance('no engine', () => rig, IMAGE);
    volumeConformance('no engine', () => rig);
  });
});

/** Makes the runtime choose this program, through PATH and the test's own mount namespace. */
function choose(program: string): () => void {
  const { PATH } = process.env;
  const folder = mkdtempSync(join(tmpdir(), 'tendril-path-'));
  const script = `cp -Psn /usr/sbin/* /usr/bin/* .; [ ${program} = crun ] || exec rm crun
    ! mountpoint -q /sys/fs/cgroup/unified || umount /sys/fs/cgroup/unified`;
  execFileSync('sh', ['-c', script], { cwd: folder, stdio: 'ignore' });
  process.env.PATH = folder;
  expect(findOciProgram()).toBe(join(folder, program));
  return () => {
    process.env.PATH = PATH;
    rmSync(folder, { recursive: true });
  };
}
