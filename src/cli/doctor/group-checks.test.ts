import { expect, it } from 'vitest';
import type { GroupView, ReplicaView } from '../../core/model/views/replicas.ts';
import { checkGroup } from './group-checks.ts';

function replica(name: string, changes: Partial<ReplicaView> = {}): ReplicaView {
  const known = {
    id: name,
    name,
    url: `https://${name}:7443`,
    role: 'voter',
    wanted: 'voter',
  } as const;
  return {
    ...known,
    leads: name === 'n1',
    self: name === 'n1',
    connected: true,
    behind: 0,
    ...changes,
  };
}

function group(replicas: readonly ReplicaView[], changes: Partial<GroupView> = {}): GroupView {
  const all = {
    leadership: 'standing',
    term: 3,
    leader: 'n1',
    paused: false,
    quorum: true,
    commit: 9,
  } as const;
  return { ...all, replicas: [...replicas], ...changes };
}

const found = (view: GroupView) =>
  checkGroup(view).map(({ result, finding }) => `${result}: ${finding}`);

it('says how many voters may fail', () => {
  expect(found(group([replica('n1')]))).toEqual([
    'ok: 1 voter, leader n1, cannot tolerate a voter failure',
  ]);
  expect(
    found(
      group([
        replica('n1'),
        replica('n2'),
        replica('n3'),
        replica('n4', { role: 'learner', wanted: 'learner' }),
      ]),
    ),
  ).toEqual(['ok: 3 voters and 1 learner, leader n1, tolerates one voter failure']);
});

it('distinguishes a lost quorum from an election', () => {
  const [n1, n2, n3] = [
    replica('n1'),
    replica('n2', { connected: false }),
    replica('n3', { connected: false }),
  ];
  expect(found(group([n1, n2, n3], { leader: null, quorum: false }))).toEqual([
    'fail: no quorum: n1 cannot reach n2, n3',
  ]);
  expect(found(group([n1, replica('n2'), n3], { leader: null }))).toEqual([
    'warn: no leader: an election is in progress',
  ]);
  expect(
    found(group([replica('n1', { wanted: null, leads: false })], { leader: null, quorum: false })),
  ).toEqual(['fail: n1 was removed from this orchestrator']);
});

it('names unreachable replicas, unfinished changes of roles, and slow replicas', () => {
  const late = replica('n4', { role: 'learner', wanted: 'voter', behind: 5_000 });
  const view = group([
    replica('n1'),
    replica('n2', { connected: false, behind: 7_000 }),
    replica('n3'),
    late,
  ]);
  expect(found(view)).toEqual([
    'warn: unreachable: n2 (voter)',
    'warn: n4 is a learner, and is becoming a voter',
    'warn: n4 is 5000 entries behind',
  ]);
  expect(checkGroup(view)[0]?.advice).toContain('If one more voter fails');
});
