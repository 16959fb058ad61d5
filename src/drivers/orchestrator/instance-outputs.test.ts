import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { systemClock } from '../../adapters/system-clock/clock.ts';
import { CodedError } from '../../core/model/errors.ts';
import { TestOrchestrator } from '../../core/orchestrator/testing/site.ts';
import { InstanceOutputs, type InstanceOutputsComponents } from './instance-outputs.ts';

test('a workload on several nodes has the output of each, also if one is offline', async () => {
  const scope = { namespace: 'default', level: 0 };
  const sources = ['n1', 'n2', 'n3'].map((child) => ({ child, id: 'a', node: undefined, scope }));
  const offline = new CodedError('unavailable', 'n2 is not connected');
  const outputs = new InstanceOutputs({
    clock: systemClock,
    driver: { core: new TestOrchestrator().core },
    hooks: [{ findOutputs: () => sources }],
    callNode: async (child: string) =>
      child === 'n2' ? Promise.reject(offline) : [Buffer.from(`at ${child}`)],
  } as unknown as InstanceOutputsComponents);
  const query = { follow: true, signal: new AbortController().signal };
  expect(await text(await outputs.read('a', query))).toBe(
    `==> n1 <==\nat n1\n==> n2 <==\n[tendril: ${offline.message}]\n==> n3 <==\nat n3`,
  );
});
