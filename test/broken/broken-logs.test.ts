/**
 * Replicated logs that each break one rule outside the Raft core. The simulation of whole logs has
 * to find each.
 */
import { expect, it } from 'vitest';
import { firstFound, loadBroken, type SourceFault, seedsUpTo } from '../sim/broken-program.ts';

interface BrokenLog extends SourceFault {
  readonly rule: string;
  readonly caught: RegExp;
}

const SEEDS = 200;

const BROKEN_LOGS: Readonly<Record<string, BrokenLog>> = {
  'sends messages before what they promise is durable': {
    rule: 'a message waits for its write (ADR 0010, effects and their order)',
    file: 'src/drivers/replica/write-order.ts',
    find: 'if (effect.after <= this.#durable)',
    replace: 'if (effect.after >= 0)',
    seed: 88,
    caught: /not linearizable|lead term|and was|the entries say/,
  },
  'answers reads without asking a quorum': {
    rule: 'a read is confirmed by a quorum (6.4)',
    file: 'src/drivers/replica/raft-log.ts',
    find: 'if (this.#closedReason !== null) return Promise.resolve(false);',
    replace: 'if (this.#closedReason === null) return Promise.resolve(true);',
    caught: /not linearizable/,
  },
  'applies a repeated request twice': {
    rule: 'a request that is repeated with its key is applied once',
    file: 'src/sim/raft/registers.ts',
    find: 'if (known !== undefined) return known;',
    replace: '',
    caught: /not linearizable/,
  },
  'loads a torn or rotten record': {
    rule: 'raft-storage/intact-after-load: a damaged record is found by its checksum and never loaded',
    file: 'src/sim/memory/disk.ts',
    find: 'const damage = damagedRecord(raft);',
    replace: 'const damage: string | null = raft.firstIndex > 0 ? null : damagedRecord(raft);',
    caught: /JSON|and was|the entries say/,
  },
  'refuses a leader that joined while it was away': {
    rule: 'members announce newer members to a replica that was away (ADR 0010, links)',
    file: 'src/drivers/replica/peer-connections.ts',
    find: 'else if (this.#directory.receive(from, message, status())) this.update();',
    replace: '',
    seed: 728,
    caught: /not within/,
  },
};

it.each(Object.entries(BROKEN_LOGS))('a log that %s is found', async (_, broken) => {
  const { runFramed } = await loadBroken<typeof import('../sim/framed-raft.ts')>(
    'test/sim/framed-raft.ts',
    broken,
  );
  const found = await firstFound(seedsUpTo(SEEDS, broken.seed), runFramed, broken.caught);
  expect(found, `${broken.rule}; no seed finds it`).not.toBe(null);
});
