/**
 * Orchestrators of several replicas that each break one rule. The simulation of groups with their
 * nodes has to find each. Only one seed in a hundred finds some of them, so each names a seed that
 * has found it, which is tried first. After a change of the simulation it may need another one:
 * TENDRIL_TEST_SEEDS=2000 searches for it.
 */
import { expect, it } from 'vitest';
import type { LeadershipMode } from '../../../src/core/model/views/replicas.ts';
import type { GroupKnobs } from '../../../src/sim/group/group-knobs.ts';
import { firstFound, loadBroken, type SourceFault } from '../../sim/broken-program.ts';

interface BrokenGroup extends SourceFault {
  readonly rule: string;
  readonly mode: LeadershipMode;
  readonly knobs?: Partial<GroupKnobs>;
  readonly seed: number;
  readonly caught: RegExp;
}

const SEARCHED = Number(process.env.TENDRIL_TEST_SEEDS ?? 60);
/** With these seeds the group has a parent. */
const SEEDS = Array.from({ length: SEARCHED }, (_, at) => 1 + 5 * at);

const BROKEN_GROUPS: Readonly<Record<string, BrokenGroup>> = {
  'elects no leader for the link to the parent': {
    rule: 'parent-session/release-without-leader: when the replica with the link is lost, a leader has to be elected',
    file: 'src/core/orchestrator/parent/parent-session.ts',
    find: 'return quiescedLeader !== null && leader === null && !this.#isOurs && !isKeptElsewhere;',
    replace: 'return false;',
    mode: 'on-demand',
    // Any later request or fault would start an election, and hide the mistake.
    knobs: { faults: [], faultsMs: 200_000, requests: 1, clients: 1, nodes: 2, replicas: 3 },
    seed: 1,
    caught: /no link with the group/,
  },
  'takes the children of a lost replica for lost at once': {
    rule: 'reports/via-other-replica: they have time to connect to another replica',
    file: 'src/core/orchestrator/children/observations.ts',
    find: 'link.lastHeardMs = Math.max(link.lastHeardMs, lastGoneAtMs);',
    replace: '',
    mode: 'on-demand',
    seed: 46,
    caught: /started when the leader changed/,
  },
  'forgets the links of its children when it is restored, and does not disconnect them': {
    rule: 'orchestrator/sessions-need-serving: a child whose hello is forgotten has to send it again',
    file: 'src/core/orchestrator/children/child-sessions.ts',
    find: 'if (link.session !== null && link.via === null) this.#disconnect(child);',
    replace: 'if (link.session === null) this.#disconnect(child);',
    mode: 'on-demand',
    seed: 259,
    caught: /has not settled/,
  },
  'applies a repeated request again': {
    rule: 'a request with the same key is applied once',
    file: 'src/core/orchestrator/state/apply.ts',
    find: 'if (before) return before;',
    replace: '',
    mode: 'standing',
    seed: 12,
    caught: /applied twice/,
  },
  'serves a read without confirming its leadership': {
    rule: 'group-sim/no-stale-reads: a leader that has been replaced has a stale state',
    file: 'src/drivers/replica/request-router.ts',
    find: '!request.isRead || (await group.log.confirmRead())',
    replace: 'true',
    mode: 'standing',
    seed: 587,
    caught: /serves a stale read/,
  },
  'starts no election for a request': {
    rule: 'on demand, the replica that receives a request becomes the leader',
    file: 'src/drivers/replica/request-router.ts',
    find: 'if (!this.#hasLeader()) this.#components.group.log.wantLeadership();',
    replace: '',
    mode: 'on-demand',
    seed: 1,
    caught: /not within \d+ s: .*answer/,
  },
};

it.each(Object.entries(BROKEN_GROUPS))('a group that %s is found', async (_, broken) => {
  const { runFramedGroup } = await loadBroken<typeof import('../../sim/framed-group.ts')>(
    'test/sim/framed-group.ts',
    broken,
  );
  const run = (seed: number) => runFramedGroup(seed, broken.mode, broken.knobs);
  expect(
    await firstFound([broken.seed, ...SEEDS], run, broken.caught),
    `${broken.rule}; no seed finds it`,
  ).not.toBe(null);
});
