/** The steps against a model of a group. test/long/releases/upgrade-fleet.test.ts has real ones. */
import { expect, test } from 'vitest';
import { Exit } from '../../../cli/exit-codes.ts';
import type { MachineHold } from '../../../core/model/rollouts/maintenance.ts';
import type { ReplicaView } from '../../../core/model/views/replicas.ts';
import type { UpgradeOutcome } from '../core/node-upgrade.ts';
import { GroupConversion, type GroupConversionComponents } from './group-conversion.ts';

const ORDERED = { version: '0.2.0', package: { sha256: 'a'.repeat(64), bytes: 1 } };
const ROLES = ['voter', 'voter', 'voter', 'learner'] as const;

/** Replica `a` leads, `c` is offline, and `d` is a learner. */
class ModelledGroup {
  readonly replicas: ReplicaView[] = ROLES.map((role, at) => {
    const name = 'abcd'.charAt(at);
    const place = { url: '', leads: at === 0, self: at === 0, connected: at !== 2, behind: null };
    return { id: `id-${name}`, name, role, wanted: role, ...place };
  });
  version = '0.1.0';
  backups = 0;
  record: readonly string[] = [];
  /** The command is interrupted after this many further steps. */
  stepsLeft = Number.POSITIVE_INFINITY;
  failsTrial = false;
  /** What the replicas report instead of staging the package, by name. */
  readonly unstaged = new Map<string, UpgradeOutcome>();

  get wanted() {
    return this.replicas.map(({ wanted }) => wanted);
  }

  convert() {
    const step = async <T>(act: () => T): Promise<T> => {
      if (this.stepsLeft-- <= 0) throw new Exit('interrupted');
      return act();
    };
    const report = { platform: '', phase: 'idle', receivedBytes: 0, problem: '' } as const;
    const components: GroupConversionComponents = {
      client: {
        replicas: () => step(() => structuredClone(this.replicas)),
        send: () => step(() => ({ ...report, version: this.version })),
        setRole: (_cluster, name, role) => step(() => this.#setRole(name, role)),
        readFormerVoters: () => step(() => [...this.record]),
        writeFormerVoters: (_cluster, ids) => step(() => this.#setRecord(ids)),
        deleteFormerVoters: () => step(() => this.#setRecord([])),
      },
      upgrade: ({ name }, hold) => step(() => this.#upgrade(name, hold)),
      backUp: () => step(() => void this.backups++),
      sleep: async () => undefined,
    };
    return new GroupConversion(components, ORDERED).convert([]);
  }

  #setRecord(ids: readonly string[]): void {
    this.record = ids;
  }

  #setRole(name: string, role: ReplicaView['role']): void {
    const replica = this.replicas.find((one) => one.name === name) ?? expect.fail();
    expect([this.backups > 0, this.record.includes(replica.id)]).toEqual([true, true]);
    replica.wanted = role;
    if (role === 'learner' || (replica.connected && this.version === '0.1.0')) replica.role = role;
    const voters = this.replicas.filter((one) => one.role === 'voter');
    expect(voters.filter((one) => one.connected).length * 2).toBeGreaterThan(voters.length);
  }

  #upgrade(name: string, hold: MachineHold | undefined): UpgradeOutcome {
    if (hold) return this.unstaged.get(name) ?? { type: 'staged', hold };
    expect(this.replicas.filter(({ role }) => role === 'voter')).toMatchObject([{ name }]);
    if (this.failsTrial) return { type: 'failed', reason: 'it crashed' };
    this.version = ORDERED.version;
    return { type: 'upgraded', from: '0.1.0' };
  }
}

test.each([false, true])(
  'upgrade/record-before-demoting, upgrade/demote-offline-first: an interruption at any step, with a failed trial: %s',
  async (failsTrial) => {
    for (let steps = 0, isInterrupted = true; isInterrupted; steps++) {
      const group = Object.assign(new ModelledGroup(), { failsTrial, stepsLeft: steps });
      isInterrupted =
        (await group.convert().catch((error: unknown) => {
          if (error instanceof Exit) return 'interrupted';
          throw error;
        })) === 'interrupted';
      group.stepsLeft = Number.POSITIVE_INFINITY;
      const failure = { replica: 'a', outcome: { type: 'failed', reason: 'it crashed' } };
      expect(await group.convert()).toEqual(failsTrial ? failure : null);
      expect([group.wanted, group.record]).toEqual([ROLES, []]);
      expect(group.version).toBe(failsTrial ? '0.1.0' : '0.2.0');
    }
  },
);

test.each<UpgradeOutcome>([
  { type: 'failed', reason: 'the disk is full' },
  { type: 'passedOver', reason: 'its platform has no package' },
  { type: 'staged', hold: { reason: 'waiting for the maintenance window' } },
])('nothing changes if one replica cannot follow: $type', async (outcome) => {
  const group = new ModelledGroup();
  group.unstaged.set('d', outcome);
  expect((await group.convert())?.outcome.type).toBe(outcome.type);
  expect([group.wanted, group.backups, group.version]).toEqual([ROLES, 0, '0.1.0']);
});

test('a group with its log in etcd is skipped', async () => {
  const group = new ModelledGroup();
  for (const replica of group.replicas) replica.connected = replica.self || null;
  const outcome = { type: 'passedOver', reason: expect.stringContaining('etcd') };
  expect(await group.convert()).toEqual({ outcome });
  expect([group.wanted, group.backups, group.version]).toEqual([ROLES, 0, '0.1.0']);
});
