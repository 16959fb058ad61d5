/** Builds of `tendril` that each lack one fix. The shop journey has to fail for each of them. */
import { execFile } from 'node:child_process';
import { chmod, cp, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import type { ShopSettings } from '../../journeys/shops/application.ts';
import { JOURNEY_LIMIT_MS, runJourney } from '../../journeys/shops/journey.ts';
import { type JourneyRound, planJourney } from '../../journeys/shops/plan.ts';
import { brokenSource, type SourceFault } from '../../sim/broken-program.ts';
import { FORGETS_UNAVAILABLE_NODES, REPLACES_MISSING_VOLUMES } from '../../sim/shop-cases.ts';
import { root } from '../../tidy/source-files.ts';

interface BrokenJourney {
  readonly fault: SourceFault;
  /** Whether a round triggers the bug. */
  readonly isSuitable: (round: JourneyRound, settings: ShopSettings) => boolean;
  /** The first violation. None of these can result from a timeout. */
  readonly caught: RegExp;
}

const SEARCHED_SEEDS = 2_000;

const BROKEN_JOURNEYS: Readonly<Record<string, BrokenJourney>> = {
  'a database starts without its disk': {
    fault: REPLACES_MISSING_VOLUMES,
    isSuitable: ({ actions, faults }, { storage }) =>
      storage.db === 'volume' &&
      actions.every(({ locks, name }) => name !== 'drain' && !locks.includes('db')) &&
      faults.some(({ name, target }) => name === 'late disk' && target === 'ulm'),
    caught: /property 1: \d+ of \d+ sales of ulm are not in its database/,
  },
  'a host folder is not treated as state': {
    fault: {
      file: 'src/core/model/spec/volume.ts',
      find: 'return hostFoldersOf(spec).some(({ isWritable }) => isWritable);',
      replace: 'return false;',
    },
    isSuitable: ({ actions, faults }, { storage }) =>
      storage.mqtt === 'host folder' &&
      actions.some(({ name, target }) => name === 'update' && target === 'mqtt') &&
      // Most updates come with an outage, and a site completes them without its uplink.
      faults.every(({ outage }) => outage !== 'box'),
    caught: /property 1: two instances of mqtt run at /,
  },
  'a cordon withdraws the services of a site': {
    fault: FORGETS_UNAVAILABLE_NODES,
    isSuitable: ({ actions, faults }) =>
      actions.some(({ name, target }) => name === 'cordon' && target === 'node ulm/ulm') &&
      faults.every(({ outage }) => outage === undefined),
    caught: /property 2: .* on ulm .* stopped without an update or a request/,
  },
};

it.each(Object.entries(BROKEN_JOURNEYS))(
  'the journey fails if %s',
  async (_, { caught, fault, isSuitable }) => {
    const { round, seed } = findRound(isSuitable);
    const program = await buildBroken(fault);
    const outcome = await runJourney(seed, { onlyRounds: [round], program }).then(
      () => 'passed',
      (error: Error) => error.message,
    );
    expect(outcome.split('\n', 1)[0], outcome).toMatch(caught);
  },
  2 * JOURNEY_LIMIT_MS,
);

/**
 * Finds the suitable round with the fewest steps. A fixed seed would not last, because each new
 * operation changes the plans of all seeds.
 */
function findRound(isSuitable: BrokenJourney['isSuitable']): { seed: number; round: number } {
  const found = Array.from({ length: SEARCHED_SEEDS }, (_, at) => at + 1).flatMap((seed) => {
    const { rounds, settings } = planJourney(seed);
    if (settings.format !== 'manifests') return [];
    return rounds.flatMap((round, at) => {
      const { actions, faults } = round;
      // An upgrade would install the correct program.
      if (actions.some(({ name }) => name === 'upgrade') || !isSuitable(round, settings)) return [];
      return { seed, round: at + 1, steps: actions.length + faults.length };
    });
  });
  return must(found.sort((a, b) => a.steps - b.steps)[0], 'a suitable round');
}

/** Builds a copy of the checkout, without the dashboard. Resolves with the path of its program. */
async function buildBroken(fault: SourceFault): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'tendril-broken-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  await chmod(folder, 0o755);
  for (const path of ['bin', 'src', 'scripts', 'package.json', 'tsconfig.json'])
    await cp(join(root, path), join(folder, path), { recursive: true });
  await symlink(join(root, 'node_modules'), join(folder, 'node_modules'));
  await writeFile(join(folder, fault.file), brokenSource(fault));
  await promisify(execFile)(process.execPath, [join(folder, 'scripts/build.mjs'), 'tendril']);
  return join(folder, 'bin/tendril');
}
