/** The checks of `tendril doctor` for the replicas of an orchestrator. */
import { limits } from '../../core/base/limits/limits.ts';
import type { GroupView, ReplicaView } from '../../core/model/views/replicas.ts';
import type { Check } from './check.ts';

export function isLeaderless({ leader, paused }: GroupView): boolean {
  return leader === null && !paused;
}

export function checkGroup(group: GroupView): Check[] {
  const self = group.replicas.find((replica) => replica.self);
  if (isLeaderless(group)) return [withoutLeader(group, self)];
  const found = [...unreachable(group), ...unfinished(group), ...behind(group)];
  return found.length > 0 ? found : [{ name: 'replicas', result: 'ok', finding: asWanted(group) }];
}

function withoutLeader({ quorum, replicas }: GroupView, self: ReplicaView | undefined): Check {
  const name = 'replicas';
  if (self?.wanted === null)
    return {
      name,
      result: 'fail',
      finding: `${self.name} was removed from this orchestrator`,
      advice:
        'Use another replica. To add this one again: tendril up --join URL --token-file FILE, with a new --data-dir.',
    };
  if (quorum)
    return {
      name,
      result: 'warn',
      finding: 'no leader: an election is in progress',
      advice: 'Try again in a few seconds.',
    };
  const away = replicas.filter(({ connected }) => !connected).map((replica) => replica.name);
  return {
    name,
    result: 'fail',
    finding: `no quorum: ${self?.name ?? 'this replica'} cannot reach ${away.join(', ')}`,
    advice:
      'Restart these replicas, or repair the network between them. Until then nothing can be changed, ' +
      'but instances keep running. If the replicas are permanently lost: tendril recover.',
  };
}

function unreachable({ replicas }: GroupView): Check[] {
  const away = replicas.filter(({ role, connected }) => role !== null && !connected);
  if (away.length === 0) return [];
  const voters = replicas.filter(({ role }) => role === 'voter');
  const spare = voters.filter(({ connected }) => connected).length - majorityOf(voters.length);
  const words = away.map(({ name, role }) => `${name} (${role})`).join(', ');
  return [
    {
      name: 'replicas',
      result: 'warn',
      finding: `unreachable: ${words}`,
      advice:
        (spare > 0 ? '' : 'If one more voter fails, nothing can be changed. ') +
        'Restart them, or repair the network. If one is permanently lost: tendril node remove NAME.',
    },
  ];
}

function unfinished({ replicas }: GroupView): Check[] {
  const waiting = replicas.filter(({ role, wanted }) => role !== wanted);
  if (waiting.length === 0) return [];
  const words = waiting.map(({ name, role, wanted }) =>
    wanted === null
      ? `${name} is being removed`
      : `${name} is ${role === null ? 'joining' : `a ${role}`}, and is becoming a ${wanted}`,
  );
  return [
    {
      name: 'replicas',
      result: 'warn',
      finding: words.join('; '),
      advice: 'Wait for the replica to connect and catch up with the log.',
    },
  ];
}

/** Replicas that are so far behind that the leader has to send them a snapshot. */
function behind({ replicas }: GroupView): Check[] {
  const slow = replicas.filter(
    (replica) => replica.connected && (replica.behind ?? 0) > limits.logTailEntries,
  );
  if (slow.length === 0) return [];
  return [
    {
      name: 'replicas',
      result: 'warn',
      finding: slow
        .map((replica) => `${replica.name} is ${replica.behind} entries behind`)
        .join(', '),
      advice: 'If this does not change, its disk or its network is too slow.',
    },
  ];
}

function asWanted({ replicas, leader, paused }: GroupView): string {
  const voters = replicas.filter(({ role }) => role === 'voter').length;
  const learners = replicas.length - voters;
  const spare = voters - majorityOf(voters);
  const who = `${voters} ${voters === 1 ? 'voter' : 'voters'}${learners > 0 ? ` and ${learners} ${learners === 1 ? 'learner' : 'learners'}` : ''}`;
  const led = leader === null ? (paused ? 'on demand, paused' : '') : `leader ${leader}`;
  const can =
    spare === 0
      ? 'cannot tolerate a voter failure'
      : spare === 1
        ? 'tolerates one voter failure'
        : `tolerates ${spare} voter failures`;
  return [who, led, can].filter((part) => part !== '').join(', ');
}

function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}
