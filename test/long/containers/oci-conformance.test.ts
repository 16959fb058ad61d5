/** The conformance suites of runtimes and containers, without an engine. */

import { beforeAll, describe } from 'vitest';
import { optionConformance } from '../../conformance/container-engine.ts';
import { volumeConformance } from '../../conformance/container-volumes.ts';
import { chooseOciProgram, useOciRig } from '../../conformance/oci-fixture.ts';
import { runtimeConformance } from '../../conformance/runtime.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';

const IMAGE = 'busybox:1';

inOwnNetwork('containers conform without an engine', import.meta.filename, () => {
  const rig = useOciRig(IMAGE);
  describe.each(['runc', 'crun'])('%s', (program) => {
    beforeAll(() => chooseOciProgram(program));
    runtimeConformance('container', () => rig.fixture, ' without an engine');
    optionConformance('no engine', () => rig, IMAGE);
    volumeConformance('no engine', () => rig);
  });
});
