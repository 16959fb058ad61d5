/**
 * What survives a restart of a node's tendril, an instance, the orchestrator and a whole machine.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

let deployment: Deployment;
beforeAll(async () => {
  deployment = await startDeployment({ nodes: 2 });
});
afterAll(() => deployment?.close());

const processesOf = (service: string) =>
  deployment.instanceProcesses().filter(({ instance }) => instance.startsWith(`${service}-`));
const ready = (name: string) =>
  deployment.until(
    `${name} is ready`,
    async () => (await deployment.api('root').child('node', name)).state === 'ready',
    20_000,
  );
const onNode = (node: string) => ({ placement: { node }, disconnect: { lostAfter: '1h' } });

describe('the engine', () => {
  test.each(['kill', 'stop'] as const)(
    'restarted by %s re-adopts its instances: same processes, no restart',
    async (how) => {
      const service = `adopt-${how}`;
      await deployment.apply('root', service, { replicas: 3, ...onNode('root-1') });
      await deployment.running('root', service, 3);
      const before = processesOf(service);
      expect(before).toHaveLength(3);
      await deployment.node('root-1')[how]();
      expect(processesOf(service)).toEqual(before);
      await deployment.node('root-1').start();
      await ready('root-1');
      const after = await deployment.running('root', service, 3);
      expect(processesOf(service)).toEqual(before);
      expect(after.map(({ restarts }) => restarts)).toEqual([0, 0, 0]);
      await deployment.remove('root', service);
    },
  );

  test('opens no debugger when it is told to reopen its log', async () => {
    process.kill(deployment.node('root-1').pid, 'SIGUSR1');
    await deployment.apply('root', 'signalled', onNode('root-1'));
    await deployment.running('root', 'signalled', 1);
    // "Debugger listening on ws://..."
    expect(deployment.node('root-1').log.filter(({ level }) => level === 'raw')).toEqual([]);
    await deployment.remove('root', 'signalled');
  });

  test('finds what has crashed while it was away, and restarts only that', async () => {
    await deployment.apply('root', 'away', { replicas: 3, ...onNode('root-1') });
    await deployment.running('root', 'away', 3);
    const [victim, ...others] = processesOf('away');
    await deployment.node('root-1').kill();
    process.kill(must(victim, 'a process').pid, 'SIGKILL');
    await deployment.node('root-1').start();
    await ready('root-1');
    const after = await deployment.running('root', 'away', 3);
    const now = processesOf('away');
    expect(now).toEqual(expect.arrayContaining(others));
    expect(now.map(({ instance }) => instance).sort()).toEqual(after.map(({ id }) => id).sort());
    expect(after.map(({ id, restarts }) => [id, restarts])).toEqual(
      after.map(({ id }) => [id, id === victim?.instance ? 1 : 0]),
    );
    await deployment.remove('root', 'away');
  });

  test('that does not run is reported at once by `tendril logs`', async () => {
    await deployment.apply('root', 'quiet', onNode('root-1'));
    const [instance] = await deployment.running('root', 'quiet', 1);
    await deployment.node('root-1').kill();
    const isSilent = async () =>
      (await deployment.api('root').child('node', 'root-1')).state === 'silent';
    await deployment.until('root-1 is silent', isSilent, 10_000);
    const { exitCode, stderr } = await deployment.cli(
      '--context',
      'root',
      'logs',
      instance?.id ?? '',
    );
    expect([exitCode, stderr]).toEqual([5, expect.stringContaining('root-1 is not connected')]);
    await deployment.node('root-1').start();
    await ready('root-1');
    await deployment.remove('root', 'quiet');
  });
});

describe('an instance', () => {
  test('killed once runs again at once, on its node, under its name; the others are left alone', async () => {
    await deployment.apply('root', 'again', { replicas: 2 });
    await deployment.running('root', 'again', 2);
    const [victim, other] = processesOf('again');
    process.kill(must(victim, 'a process').pid, 'SIGKILL');
    const killed = await deployment.until(
      'it runs again',
      async () =>
        (await deployment.api('root').instances('again')).find(
          ({ restarts, state }) => restarts === 1 && state === 'RUNNING',
        ),
      5_000,
    );
    expect(killed.id).toBe(victim?.instance);
    expect(killed.exitCode).toBe(137);
    const now = processesOf('again');
    expect(now).toHaveLength(2);
    expect(now).toContainEqual(other);
    expect(now.map(({ pid }) => pid)).not.toContain(victim?.pid);
    await deployment.remove('root', 'again');
  });

  test('that crashes again and again starts after growing pauses, and says why', async () => {
    await deployment.apply('root', 'crash', {
      command: ['sh', '-c', 'echo started; exit 7'],
      restart: { backoff: '400ms', maxBackoff: '10s' },
    });
    const seen = await deployment.until(
      'five starts',
      async () =>
        (await deployment.api('root').instances('crash')).find(({ restarts }) => restarts >= 4),
      20_000,
    );
    expect(seen.exitCode).toBe(7);
    const failed = await deployment.until(
      'it waits, failed',
      async () =>
        (await deployment.api('root').instances('crash')).find(({ state }) => state === 'FAILED'),
      10_000,
    );
    expect(failed.reason).toContain('exited with code 7');
    const { stdout } = await deployment.cli('--context', 'root', 'describe', 'service', 'crash');
    expect(stdout).toContain('exited with code 7');

    const node = deployment.node(failed.node);
    const starts = node.log
      .filter(({ msg, instance }) => msg === 'started' && instance === failed.id)
      .map(({ time }) => Date.parse(String(time)));
    const pauses = starts.slice(1).map((atMs, index) => atMs - (starts[index] ?? 0));
    // The first restart comes at once; then 400 ms, 800 ms, 1600 ms, of which up to a quarter may
    // be missing.
    expect(pauses[1]).toBeGreaterThanOrEqual(300);
    expect(pauses[2]).toBeGreaterThanOrEqual(600);
    expect(pauses[3]).toBeGreaterThanOrEqual(1_200);
    await deployment.remove('root', 'crash');
  });
});

describe('the orchestrator', () => {
  test('killed several times under load keeps every acknowledged request, and restarts no instance', async () => {
    await deployment.apply('root', 'calm', { replicas: 2 });
    await deployment.running('root', 'calm', 2);
    const calm = processesOf('calm');
    const acknowledged: string[] = [];
    const refused: string[] = [];
    let ended = false;
    const requests = (async () => {
      for (let number = 0; !ended; number++) {
        const name = `stream-${number}`;
        // The client repeats a request whose answer was lost.
        await deployment.apply('root', name, { replicas: 0 }).then(
          () => acknowledged.push(name),
          (error: Error) => refused.push(`${name}: ${error.message}`),
        );
      }
    })();
    for (let round = 1; round <= 4; round++) {
      const enough = acknowledged.length + round * 3;
      await deployment.until(
        'requests are acknowledged',
        () => acknowledged.length >= enough,
        10_000,
      );
      await deployment.root.kill();
      await deployment.root.start();
    }
    const enough = acknowledged.length + 5;
    await deployment.until(
      'requests are acknowledged at last',
      () => acknowledged.length >= enough,
      20_000,
    );
    ended = true;
    await requests;

    const there = (await deployment.api('root').services()).map(({ name }) => name);
    expect(there).toEqual(expect.arrayContaining(acknowledged));
    await ready('root-1');
    await ready('root-2');
    const after = await deployment.running('root', 'calm', 2);
    expect(after.map(({ restarts }) => restarts)).toEqual([0, 0]);
    expect(processesOf('calm')).toEqual(calm);
    for (const name of there) if (name !== 'calm') await deployment.remove('root', name);
    await deployment.remove('root', 'calm');
  });
});

describe('the machine', () => {
  test('rebooted while its orchestrator is down brings its work back by itself', async () => {
    await deployment.apply('root', 'alone', { replicas: 2, ...onNode('root-2') });
    const before = await deployment.running('root', 'alone', 2);
    const pids = processesOf('alone').map(({ pid }) => pid);
    await deployment.root.kill();
    await deployment.node('root-2').powerCut();
    expect(processesOf('alone')).toEqual([]);
    await deployment.node('root-2').start();
    const ids = before.map(({ id }) => id).sort();
    await deployment.until(
      'its work runs again, without any orchestrator',
      () =>
        JSON.stringify(
          processesOf('alone')
            .map(({ instance }) => instance)
            .sort(),
        ) === JSON.stringify(ids),
      10_000,
    );
    const offline = processesOf('alone');
    expect(offline.some(({ pid }) => pids.includes(pid))).toBe(false);
    expect(deployment.root.isRunning).toBe(false);
    await deployment.root.start();
    await ready('root-2');
    const after = await deployment.running('root', 'alone', 2);
    expect(after.map(({ id }) => id).sort()).toEqual(ids);
    expect(processesOf('alone')).toEqual(offline);
    await deployment.remove('root', 'alone');
  });
});
