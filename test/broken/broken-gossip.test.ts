/** Members that each break one rule of gossip. The simulation has to find each. */
import { expect, it } from 'vitest';
import { firstFound, loadBroken, type SourceFault, seedsUpTo } from '../sim/broken-program.ts';

interface BrokenGossip extends SourceFault {
  readonly rule: string;
  readonly caught: RegExp;
}

const SEEDS = 60;

const BROKEN_GOSSIP: Readonly<Record<string, BrokenGossip>> = {
  'believes an older state': {
    rule: 'swim/monotonic-state',
    file: 'src/core/swim/member-table.ts',
    find: 'else if (state > present) this.#change(member, state, witness);',
    replace: 'else if (state !== present) this.#change(member, state, witness);',
    caught: /a state never goes back/,
  },
  'does not refute': {
    rule: 'swim/only-self-refutes',
    file: 'src/core/swim/member-table.ts',
    find: 'if (state <= own || hasStatus(own, LEFT)) return;',
    replace: 'if (own > 0) return;',
    caught: /is well|not settled/,
  },
  'is not told to vouch for another one': {
    rule: 'swim/only-self-refutes: gossip alone does not declare a member dead for which another witness vouches',
    file: 'src/core/swim/swim.ts',
    find: 'this.#table.vouch(input.member, input.isAlive);',
    replace: '',
    seed: 12,
    caught: /vouches for it/,
  },
  'takes the word of others for a death': {
    rule: 'swim/time-to-refute',
    file: 'src/core/swim/member-table.ts',
    find: 'if (!this.#init.hasLifeguard) this.#change(member, state, null);',
    replace: 'if (this.#init.hasLifeguard) this.#change(member, state, null);',
    seed: 34,
    caught: /is well/,
  },
  'never pings a dead member': {
    rule: 'a dead member learns that it is dead, and refutes',
    file: 'src/core/swim/probes.ts',
    find: "else send(member, 'ping', this.#nextPing());",
    replace: '',
    seed: 62,
    caught: /not settled/,
  },
  'mixes the numbers of different lists': {
    rule: 'numbers mean something only with equal lists',
    file: 'src/core/swim/swim.ts',
    find: 'const hasSameList = message.list === this.#table.list.hash;',
    replace: 'const hasSameList = message.list > 0;',
    seed: 33,
    caught: /is well|not settled/,
  },
};

it.each(Object.entries(BROKEN_GOSSIP))('a member that %s is found', async (_, broken) => {
  const { runGossipSeed } = await loadBroken<typeof import('../../src/sim/gossip/gossip-run.ts')>(
    'src/sim/gossip/gossip-run.ts',
    broken,
  );
  const found = await firstFound(seedsUpTo(SEEDS, broken.seed), runGossipSeed, broken.caught);
  expect(found, `${broken.rule}; no seed finds it`).not.toBe(null);
});
