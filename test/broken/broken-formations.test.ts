/**
 * Programs that each send one message that the protocol of formations does not allow
 * (src/features/micro-clouds/core/protocol/formation.ts), or whose nodes mishandle their files. The
 * simulation has to find each.
 */
import { expect, it } from 'vitest';
import { firstFound, loadBroken, type SourceFault, seedsUpTo } from '../sim/broken-program.ts';

interface BrokenFormation extends SourceFault {
  readonly caught: RegExp;
}

const SEEDS = 20;

const BROKEN_FORMATIONS: Readonly<Record<string, BrokenFormation>> = {
  'a cluster that is complete before its members have joined': {
    file: 'src/features/micro-clouds/core/orchestrator/child-formations.ts',
    find: 'return isInPart && (!needsGossip || gossip.isKnown(name)) ? [] : [node];',
    replace: 'return [];',
    caught: /does not allow "cluster → home: complete"/,
  },
  'a home that changes a cluster without a new number': {
    file: 'src/features/micro-clouds/core/orchestrator/apply-formations.ts',
    find: 'const formation = { ...now.formation, number };',
    replace: 'const formation = { ...now.formation, number: before.formation.number };',
    caught: /does not allow "home → n\d: formation"/,
  },
  'a member that founds a cluster of its own': {
    file: 'src/features/micro-clouds/core/node-part.ts',
    find: 'if (formation.founder === node)',
    replace: 'if (formation.founder !== undefined)',
    caught: /does not allow "n\d → home: founded"/,
  },
  'a node that forgets its cluster when it restarts': {
    file: 'src/features/micro-clouds/node/pool-node.ts',
    find: "if (part.kind !== 'free') await formationFile.write(part.formation);",
    replace: '',
    caught: /is in null, and belongs to/,
  },
  'a node that joins its cluster again at every start': {
    file: 'src/features/micro-clouds/node/cluster-folder.ts',
    find: 'isMember && hasEntered(stored, part)',
    replace: 'false',
    caught: /cannot restart/,
  },
};

it.each(Object.entries(BROKEN_FORMATIONS))('%s is found', async (_, broken) => {
  const { runFormationSeed } = await loadBroken<
    typeof import('../../src/sim/formation/formation-run.ts')
  >('src/sim/formation/formation-run.ts', broken);
  const found = await firstFound(seedsUpTo(SEEDS, broken.seed), runFormationSeed, broken.caught);
  expect(found, 'no seed finds it').not.toBe(null);
});
