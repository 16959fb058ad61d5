/** What it costs when requests arrive at several gateways at once (forwarding/one-connection). */
import { expect, onTestFinished, test } from 'vitest';
import { median } from '../../../bench/bench.ts';
import { measureCpuMs } from '../../../bench/process-usage.ts';
import { must } from '../../../src/core/base/assert.ts';
import { serviceSchema } from '../../../src/core/model/spec/service.ts';
import { startGroup } from '../../rig/group.ts';

const REQUESTS = 48;
const BOUND_MS = 60_000;

test('applies at three gateways take at most twice the CPU time that they take at one', {
  timeout: 300_000,
}, async () => {
  const flags = (name: string) => (name === 'root' ? ['--leadership=on-demand'] : []);
  const group = await startGroup({ voters: 3, flags });
  onTestFinished(() => group.close());
  const { names, site } = group;
  const pids = names.map((name) => site.node(name).pid);
  let count = 0;

  const apply = (gateway: string) => {
    const name = `s${++count}`;
    const spec = { runtime: 'process', command: ['sleep', '9999'], replicas: 0 };
    const header = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name } };
    const service = serviceSchema.parse({ ...header, spec });
    const create = async () =>
      (await group.replica(gateway).apply(service, name, BOUND_MS)) === 'created';
    return site.until(`${name} is created`, create, BOUND_MS);
  };
  const burst = async (gateways: number) => {
    const targets = Array.from({ length: REQUESTS }, (_, at) => must(names[at % gateways], 'one'));
    // This also opens the clients' connections, whose handshakes must not count.
    const view = (name: string) => group.replica(name).group(BOUND_MS);
    const isQuiet = async () =>
      (await Promise.all(targets.map(view))).every(({ paused }) => paused);
    await site.until('no replica leads', isQuiet, BOUND_MS);
    return measureCpuMs(pids, () => Promise.all(targets.map(apply)));
  };

  await burst(3); // loads the modules
  const ratios: number[] = [];
  for (let run = 0; run < 3; run++) ratios.push((await burst(3)) / (await burst(1)));
  expect(median(ratios), ratios.join(', ')).toBeLessThanOrEqual(2);
});
