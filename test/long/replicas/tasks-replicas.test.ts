/** Tasks of an orchestrator with three voters, whose leader is killed in the middle. */
import { expect, test } from 'vitest';
import { LEADERSHIP_MODES } from '../../../src/core/model/views/replicas.ts';
import { startGroup } from '../../rig/group.ts';

const COUNT = 60;

test.each(LEADERSHIP_MODES)('with %s leadership, every run ends once', async (mode) => {
  const flags = (name: string) => (name === 'root' ? ['--leadership', mode] : []);
  const group = await startGroup({ voters: 3, flags });
  try {
    const { site } = group;
    const command = ['sh', '-c', 'sleep 0.2; echo done'];
    const spec = { runtime: 'process' as const, command, resources: { cpu: 0.5 } };
    const ids = Array.from({ length: COUNT }, (_, at) => `run-${at}`);
    // Refused until every voter has announced that it supports tasks.
    const submit = () => site.api('n2').runs.submit(ids.map((id) => ({ id, name: 'nap', spec })));
    await site.until(
      'submitted',
      () =>
        submit().then(
          () => true,
          () => false,
        ),
      30_000,
    );
    const ended = async () => {
      const runs = await site.api('n2').runs.list();
      return runs.filter(({ endedAtMs }) => endedAtMs !== null);
    };
    await site.until('some have ended', async () => (await ended()).length > 5, 30_000);
    await site.node('root').kill();
    await site.until('more have ended', async () => (await ended()).length > COUNT / 2, 60_000);
    await site.node('root').start();
    await site.until('all have ended', async () => (await ended()).length === COUNT, 60_000);
    for (const { parts, state } of await ended()) {
      expect(state).toBe('SUCCEEDED');
      expect(parts).toMatchObject([{ output: 'done\n', exitCode: 0 }]);
    }
  } finally {
    await group.close();
  }
});
