/** The part of the suite in runtime.ts about what a runtime cannot do (ADR 0036). */
import { expect, it } from 'vitest';
import { ABILITIES, type Ability, isAble } from '../../src/core/model/spec/runtime-abilities.ts';
import { API_VERSION, type RuntimeName, serviceSchema } from '../../src/core/model/spec/service.ts';
import type { Programs } from './runtime-node.ts';

/** Fields of a spec that ask for each ability. */
const REQUESTS: Readonly<Record<Ability, object>> = {
  listen: { ports: [{}] },
  connect: { uses: [{ service: 'db' }] },
  useObjects: { objects: [{ keys: 'frames/*' }] },
  lockUpdates: { update: { maxLock: '1m' } },
  stopPolitely: { stopGrace: '30s' },
  receiveSignals: { files: [{ path: 'a', text: '', onChange: 'signal' }] },
  execute: { health: { liveness: { command: ['true'] } } },
  useVolumes: { volumes: [{ name: 'data', path: 'data' }] },
  useFiles: { configs: [{ name: 'web', folder: 'conf' }] },
  useDevices: { resources: { devices: { serial: 1 } } },
  useGpus: { resources: { devices: { gpu: 1 } } },
  useCameras: { resources: { devices: { camera: 1 } } },
};

export function refusalCases(runtime: RuntimeName, programs: () => Programs): void {
  for (const ability of Object.keys(REQUESTS) as Ability[]) {
    if (isAble(runtime, ability)) continue;
    it(`refuses a service that needs to ${ABILITIES[ability]}, with the alternative`, () => {
      const spec = { ...programs().tick(), ...REQUESTS[ability] };
      const service = { apiVersion: API_VERSION, kind: 'Service', metadata: { name: 'a' }, spec };
      const { issues = [] } = serviceSchema.safeParse(service).error ?? {};
      expect(issues.map(({ message }) => message)).toContainEqual(
        expect.stringMatching(`^runtime ${runtime} cannot ${ABILITIES[ability]}; \\w+`),
      );
    });
  }
}
