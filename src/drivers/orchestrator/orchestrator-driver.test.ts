import { expect, it } from 'vitest';
import { until } from '../../../test/rig/until.ts';
import { MemoryDownlink } from '../../adapters/memory/uplink.ts';
import { systemClock } from '../../adapters/system-clock/clock.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { Prng } from '../../core/base/prng.ts';
import { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import { putUser } from '../../core/orchestrator/testing/access.ts';
import { testInit } from '../../core/orchestrator/testing/init.ts';
import { web } from '../../core/orchestrator/testing/site.ts';
import type { Log, LogListener } from '../../ports/log.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { MemoryDisk } from '../../sim/memory/disk.ts';
import { MemoryLog } from '../../sim/memory/log.ts';
import { sha256 } from '../sha256.ts';
import { OrchestratorDriver } from './orchestrator-driver.ts';

/** Commits nothing. Tests set its leadership. */
class SilentLog implements Log {
  listener: LogListener | null = null;
  propose = () => undefined;
  compact = async () => undefined;
  close = async () => undefined;

  async open(listener: LogListener): Promise<void> {
    this.listener = listener;
    this.leads(false);
  }

  leads(leads: boolean): void {
    this.listener?.ready({ leads, term: 1, leader: null });
  }
}

const quiet = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};

it('keeps links open exactly while it leads, even if that changes quickly (orchestrator/sessions-need-serving)', async () => {
  const log = new SilentLog();
  const downlink = new MemoryDownlink({
    clock: systemClock,
    schedule: (callback) => void setImmediate(callback),
  });
  const driver = new OrchestratorDriver(
    {
      clock: systemClock,
      log,
      downlink,
      parent: null,
      logger: quiet,
      onStreamRequest: () => undefined,
      onFailure: (error) => {
        throw error;
      },
    },
    new Orchestrator({
      name: 'site',
      epoch: 'e1',
      software: 'test',
      random: new Prng(1),
      policy: 'spread',
      entriesPerSnapshot: 100,
      hash: sha256,
    }),
  );
  await driver.start();
  let isOpen = false;
  downlink.uplink('n1').open({
    opened: () => {
      isOpen = true;
    },
    received: () => undefined,
    closed: () => {
      isOpen = false;
    },
  });
  for (const changes of [
    [true],
    [false],
    [false, true],
    [true, false],
    [true, false, true],
    [false, true, false],
  ]) {
    for (const leads of changes) log.leads(leads);
    await until(`links are as after ${changes.join()}`, () => isOpen === changes.at(-1), 5_000);
  }
  await driver.close();
});

it('pushes back on a sender whose requests pile up, and on no other', async () => {
  const clock = new VirtualClock(1_000);
  const disk = new MemoryDisk(clock);
  const driver = new OrchestratorDriver(
    {
      clock,
      log: new MemoryLog(disk),
      downlink: new MemoryDownlink({ clock, schedule: (callback) => callback() }),
      parent: null,
      logger: quiet,
      onStreamRequest: () => undefined,
      onFailure: (error) => expect.unreachable(error.message),
    },
    new Orchestrator(testInit()),
  );
  const started = driver.start();
  clock.advance(1_000);
  await started;
  disk.syncMs = 3 * limits.backlogMs;
  const submit = (name: string, user: string) => driver.submit(putUser(user), undefined, { name });
  const accepted = Array.from({ length: 20 }, (_, at) => submit('ci', `user-${at}`));
  clock.advance(limits.backlogMs + 1);
  const refused = submit('ci', 'late');
  accepted.push(submit('ann', 'other'));
  clock.advance(10 * limits.backlogMs);
  expect(await refused).toMatchObject({
    error: { code: 'unavailable', what: expect.stringContaining('busy with 20 earlier requests') },
  });
  expect((await Promise.all(accepted)).every(({ ok }) => ok)).toBe(true);
  expect(driver.core.state.resource('User', 'late')).toBeUndefined();
  const retried = submit('ci', 'late');
  clock.advance(10 * limits.backlogMs);
  expect(await retried).toMatchObject({ ok: true });
});

it('decides once for all requests that arrive just after a slow step', async () => {
  const clock = new VirtualClock(1_000);
  const core = new Orchestrator(testInit());
  let busyMs = 0;
  const driver = new OrchestratorDriver(
    {
      clock: {
        nowMs: () => clock.nowMs(),
        elapsedMs: () => clock.elapsedMs() + busyMs,
        startTimer: clock.startTimer.bind(clock),
      },
      log: new MemoryLog(new MemoryDisk(clock)),
      downlink: new MemoryDownlink({ clock, schedule: (callback) => callback() }),
      parent: null,
      logger: quiet,
      onStreamRequest: () => undefined,
      onFailure: (error) => expect.unreachable(error.message),
    },
    core,
  );
  const started = driver.start();
  clock.advance(1_000);
  await started;
  const step = core.step.bind(core);
  core.step = (...input) => {
    busyMs += 400;
    return step(...input);
  };
  for (const name of ['a', 'b']) void driver.submit(web({ replicas: 2 }, name));
  clock.advance(99);
  expect([core.state.services.size, core.state.instances.size]).toEqual([2, 0]);
  clock.advance(50);
  expect(core.state.instances.size).toBe(4);
});
