/** Output and events that last, through root, cluster and node. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { startCommand } from '../rig/running-command.ts';

let site: Deployment;

beforeAll(async () => {
  site = await startDeployment({ clusters: { garching: 1 } });
});

afterAll(async () => {
  await site?.close();
});

const root = (...words: string[]) => site.cli('--context', 'root', ...words);
const TIME = String.raw`\d{4}-\d\d-\d\dT[\d:.]{12}Z`;

test.concurrent('a crash and an update leave their cause and their output', async () => {
  // The first run of an instance crashes. The second run finds the file.
  const script = `if [ -e ran ]; then echo "again $V"; exec sleep 1000; fi
    touch ran; echo "first $V"; echo "crash $V"; kill -9 $$`;
  const apply = (V: string) =>
    site.apply('root', 'shop', {
      command: ['sh', '-c', script],
      env: { V },
      update: { order: 'stop-first', provenAfter: '1s' },
    });
  await apply('v1');
  const followed = startCommand(site, '--context', 'root', 'logs', 'shop', '-f');
  await followed.says('again v1');
  const [{ id = '' } = {}] = await site.running('root', 'shop', 1);
  const [{ id: copy = '' } = {}] = await site.api('garching').instances('shop');
  const [previous, described] = await Promise.all([
    root('logs', id, '--previous', '-n', '1'),
    root('describe', 'instance', id),
  ]);
  expect(previous.stdout).toBe('crash v1\n');
  expect(described.stdout).toMatch(
    /Last failure: .* ago: killed by SIGKILL[\s\S]*FAILED on garching\/garching-1: killed by SIGKILL/,
  );

  await apply('v2');
  await followed.says('again v2');
  await followed.interrupt();
  expect(followed.said.stdout.replace(/^.* \| /gm, '')).toBe(
    'first v1\ncrash v1\nagain v1\nfirst v2\ncrash v2\nagain v2\n',
  );
  const [kept, recent, ended] = await Promise.all([
    root('--site', 'garching', 'logs', copy, '--timestamps', '--since', '5m', '-n', '2'),
    root('logs', 'shop', '--since', '2100-01-01'),
    root('--site', 'garching', 'describe', 'instance', copy),
  ]);
  expect(kept.stdout).toMatch(new RegExp(`^${TIME} crash v1\n${TIME} again v1\n$`));
  expect([recent.exitCode, recent.stdout]).toEqual([0, '']);
  expect(ended.stdout).toMatch(/TERMINATED\nReason: +update to version 2/);
});

test.concurrent('logs -f continues when a cluster replaces the copy of an instance', async () => {
  const apply = (V: string) =>
    site.apply('root', 'agent', {
      command: ['sh', '-c', 'echo ready; echo $V; exec sleep 1000'],
      env: { V },
      replicas: 'per-node',
      update: { order: 'stop-first', provenAfter: '1s' },
    });
  await apply('v1');
  const followed = startCommand(site, '--context', 'root', 'logs', 'agent', '-f');
  await followed.says('v1');
  await apply('v2');
  await followed.says('v2');
  await followed.interrupt();
  expect(followed.said.stdout.replace(/^.* \| /gm, '')).toBe('ready\nv1\nready\nv2\n');
});

test('logs -f and events outlast restarts of the node and of both orchestrators', async () => {
  const script = 'n=0; while :; do n=$((n+1)); echo $n; sleep 0.05; done';
  await site.apply('root', 'counter', { command: ['sh', '-c', script] });
  const followed = startCommand(site, '--context', 'root', 'logs', 'counter', '-f', '-t');
  const numbers = () => [...followed.said.stdout.matchAll(/Z (\d+)\n/g)].map(([, n]) => Number(n));
  await followed.says('Z 3\n');
  const events = await site.api('root').events();

  await site.node('garching-1').stop();
  await Promise.all([site.root.kill(), site.cluster('garching').kill()]);
  await Promise.all([site.root.start(), site.cluster('garching').start()]);
  const before = numbers().length;
  await site.node('garching-1').start();
  await site.until('the output continues', () => numbers().length > before + 10, 30_000);
  await followed.interrupt();
  expect(numbers()).toEqual(numbers().map((_, at) => at + 1));
  expect((await site.api('root').events()).slice(0, events.length)).toEqual(events);
});
