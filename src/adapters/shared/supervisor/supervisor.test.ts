import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../system-clock/clock.ts';
import { Supervisor } from './supervisor.ts';

const succeed = async () => undefined;

/** Another instance can prolong a removal for as long as it keeps creating deeper folders. */
class EndlessRemoval extends Supervisor {
  endRemoval = (): void => undefined;
  protected removeFiles = () =>
    new Promise<void>((resolve) => {
      this.endRemoval = resolve;
    });
  protected launch = succeed;
  protected terminate = succeed;
  protected killAll = succeed;
  protected killRemains = succeed;
  protected removeStrays = succeed;
  protected explainEnd = () => ({ exitCode: null, reason: '' });
}

test('a leftover folder whose removal does not end lets the node start', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'tendril-supervisor-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, 'web-1'));
  const supervisor = new EndlessRemoval(systemClock, directory, 'endless-removal');
  await supervisor.open({ exited: () => undefined });
  expect(await supervisor.list()).toEqual([]);
  supervisor.endRemoval();
  await supervisor.close();
});
