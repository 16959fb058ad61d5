/** Runs the commands of the first tutorial in one shell, and checks the output that it shows. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ensureBuilt } from '../rig/tendril-process.ts';
import { CHECKOUT, STEP_LIMIT_MS, startShell } from '../rig/tutorial-shell.ts';
import { until } from '../rig/until.ts';

const PAGE = readFileSync(join(CHECKOUT, 'docs/tutorials/three-shops.md'), 'utf8');

/** A shell block, and the text block that directly follows it, if any. */
const STEP = /^```sh\n([^`]*)```\n(?:\n```text\n([^`]*)```)?/gm;
/** A reader repeats such a command until the fleet has caught up. */
const LISTING = /^tendril (--context \w+ )?get .*\n$/;

/** Removes what differs between runs: ages, ports, ids, column widths and the order of rows. */
function normalise(output: string): readonly string[] {
  return output
    .replaceAll(/\b(\d+[ms])+\b/g, 'AGE')
    .replaceAll(/:\d+\b/g, ':PORT')
    .replaceAll(/till-[\d.]+|nightly-\w+|token \w+…?/g, 'ID')
    .replaceAll(/ +/g, ' ')
    .trim()
    .split('\n')
    .sort();
}

test('the manifest lines that the tutorial quotes are in the example', () => {
  const [, quoted = 'nothing'] = /```yaml\n([^`]*)```/.exec(PAGE) ?? [];
  expect(readFileSync(join(CHECKOUT, 'examples/till.yaml'), 'utf8')).toContain(quoted);
});

test('the tutorial works as written', { timeout: 300_000 }, async () => {
  const steps = [...PAGE.matchAll(STEP)];
  expect(steps).toHaveLength(PAGE.split('```sh').length - 1);
  expect(steps.filter(([, , shown]) => shown)).toHaveLength(PAGE.split('```text').length - 1);

  await ensureBuilt();
  const run = startShell();
  await run('ip link set lo up');
  for (const [, commands = '', shown] of steps) {
    if (shown === undefined) {
      await run(commands);
      continue;
    }
    const check = async () => {
      expect(normalise(await run(commands)), commands).toEqual(normalise(shown));
      return true;
    };
    await (LISTING.test(commands) ? until(commands, check, STEP_LIMIT_MS) : check());
  }
});
