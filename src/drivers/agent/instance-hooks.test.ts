import { expect, test } from 'vitest';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { type InstanceHook, InstanceHooks } from './instance-hooks.ts';

const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['x'] });
const assignment = { id: 'web-1', service: 'web', spec };
const request = { assignment, hostPorts: {}, address: '' };

/** Hooks that record their calls. `secrets` replaces methods of that hook. */
function recordedHooks(secrets: InstanceHook = {}) {
  const calls: string[] = [];
  const hookOf = (name: string): InstanceHook => ({
    stage: (staged) => {
      calls.push(name);
      return staged;
    },
    prepare: async (prepared, afterStart) => {
      calls.push(name);
      if (name === 'volumes') afterStart(async () => void calls.push('mark volumes'));
      return { ...prepared, address: `${prepared.address}/${name}` };
    },
    release: () => void calls.push(name),
    restore: () => void calls.push(name),
  });
  const download = async () => {
    calls.push('download');
    return { artifacts: [{ path: 'model', source: '/blobs/ab' }] };
  };
  const hooks = new InstanceHooks(
    {
      network: hookOf('network'),
      volumes: hookOf('volumes'),
      devices: hookOf('devices'),
      secrets: { ...hookOf('secrets'), ...secrets },
      features: [{ ...hookOf('feature'), download }],
    },
    { releasedWhenStopped: ['devices', 'secrets'] },
  );
  return { calls, hooks };
}

const fail = () => Promise.reject(new Error('no memory'));
const RELEASE_ORDER = ['secrets', 'feature', 'devices', 'volumes', 'network'];

test('each hook builds on the request of the previous one (hooks/start-order)', async () => {
  const { calls, hooks } = recordedHooks();
  const address = await hooks.start(request, async (prepared) => {
    calls.push('run');
    return prepared.address;
  });
  expect(address).toBe('/network/volumes/devices/secrets/feature');
  expect(calls.slice(-2)).toEqual(['run', 'mark volumes']);
});

test('a start ends at the first hook that fails, and releases nothing (hooks/start-order)', async () => {
  const { calls, hooks } = recordedHooks({ prepare: fail });
  await expect(hooks.start(request, async () => calls.push('run'))).rejects.toThrow('no memory');
  expect(calls).toEqual(['network', 'volumes', 'devices']);
});

test('the later steps are skipped if the program does not start', async () => {
  const { calls, hooks } = recordedHooks();
  await expect(hooks.start(request, fail)).rejects.toThrow('no memory');
  expect(calls).not.toContain('mark volumes');
});

test('staging downloads only after all checks have passed (hooks/secrets-first)', async () => {
  const { calls, hooks } = recordedHooks();
  expect((await hooks.stage(assignment)).artifacts).toMatchObject([{ path: 'model' }]);
  expect(calls).toEqual([...RELEASE_ORDER, 'download']);
  const failing = recordedHooks({ stage: fail });
  await expect(failing.hooks.stage(assignment)).rejects.toThrow('no memory');
  expect(failing.calls).toEqual([]);
});

test('secrets are restored first (hooks/secrets-first)', async () => {
  const { calls, hooks } = recordedHooks();
  await hooks.restore({ assigned: [assignment], found: [], running: new Set() });
  expect(calls).toEqual(RELEASE_ORDER);
});

test.each([
  ['stopped', ['secrets', 'devices']],
  ['removed', ['feature', 'volumes', 'network']],
  ['failed', RELEASE_ORDER],
] as const)(
  'the stage %s releases %j without yielding (hooks/released-once)',
  (stage, expected) => {
    const { calls, hooks } = recordedHooks();
    void hooks.release('web-1', stage);
    expect(calls).toEqual(expected);
  },
);

test('a release waits for a hook that is slow', async () => {
  const { calls, hooks } = recordedHooks({
    release: () => Promise.resolve().then(() => void calls.push('secrets')),
  });
  await hooks.release('web-1', 'stopped');
  expect(calls).toEqual(['secrets', 'devices']);
});
