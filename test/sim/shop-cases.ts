/**
 * Rounds of the shop simulation, each with the edits that bring back a bug that Tendril once had,
 * or that break an invariant of applications. test/sim/shops.test.ts shows that the rounds pass,
 * and test/long/fleet/broken-shops.test.ts that they fail with the edits.
 */
import type { ShopKnobs } from '../../src/sim/shops/shop-knobs.ts';
import type { RoundPlan } from '../../src/sim/shops/steps.ts';
import type { SourceFault } from './broken-program.ts';

interface ShopCase {
  readonly round: RoundPlan;
  readonly reverts: readonly SourceFault[];
  readonly caught: RegExp;
  /** A seed that shows the bug, if `SHOP_CASE_SEED` does not. */
  readonly seed?: number;
}

export const SHOP_CASE_SEED = 1;

export function knobsOfCase({ round }: ShopCase): Partial<ShopKnobs> {
  // A move needs a second box that may run the database.
  return { rounds: [round], areWorkersOnly: !round.steps.includes('moveDatabase') };
}

export const FORGETS_UNAVAILABLE_NODES: SourceFault = {
  file: 'src/core/capacity/summaries.ts',
  find: 'return { ...NO_NODES, unavailable };',
  replace: 'return NO_NODES;',
};

export const REPLACES_MISSING_VOLUMES: SourceFault = {
  file: 'src/data/core/volume-check.ts',
  find: "return { action: 'wait', problem: describeProblem(disk) };",
  replace: "return { action: 'create' };",
};

export const SHOP_CASES: Readonly<Record<string, ShopCase>> = {
  'a revoked shop has no session, and returns without a restart': {
    round: { steps: ['revokeByMistake'], site: 'jena' },
    reverts: [
      {
        file: 'src/core/orchestrator/children/child-sessions.ts',
        find: 'state.children.get(child)?.record.isRevoked',
        replace: 'false',
      },
    ],
    caught: /sites\/revoked-opens-nothing/,
  },
  'a new box waits for the data of the revoked one': {
    round: { steps: ['replaceBox'], site: 'ulm' },
    reverts: [
      {
        file: 'src/core/orchestrator/children/desired.ts',
        find: 'knownVolumesOf(state, instance)',
        replace: 'undefined',
      },
    ],
    caught: /shops\/no-lost-sale/,
  },
  'a till never writes to the database of another shop': {
    round: { steps: ['crashDatabase'], site: 'jena' },
    reverts: [
      {
        file: 'src/services/connections/core/site-scope.ts',
        find: "return scope !== 'anywhere' && spec !== undefined && isForEachPlace(spec);",
        replace: 'return false;',
      },
    ],
    caught: /shops\/no-lost-sale: a sale of \S+ was written to/,
  },
  'a database does not start without its disk': {
    round: { steps: ['bootWithoutDisk'], site: 'jena' },
    reverts: [REPLACES_MISSING_VOLUMES],
    caught: /shops\/no-lost-sale: \S+ on jena lacks \d+ of \d+ sales/,
  },
  'a database that crashes during a snapshot restarts only afterwards': {
    round: { steps: ['snapshotVolume'], site: 'jena' },
    reverts: [
      {
        file: 'src/core/agent/lifecycle.ts',
        find: 'hold.mode === mode && isUnder(hold, instance)',
        replace: 'false',
      },
    ],
    caught: /volumes\/hold-keeps-writers-out: \S+ starts on jena/,
  },
  'a database is restored only once it has stopped': {
    round: { steps: ['restoreVolume'], site: 'jena' },
    reverts: [
      {
        file: 'src/data/node/volume-holds.ts',
        find: "if (hold.mode === 'stop') {",
        replace: 'if (false) {',
      },
    ],
    caught: /volumes\/hold-keeps-writers-out: \S+ runs on jena/,
  },
  'a database moves to another box with all of its sales': {
    round: { steps: ['moveDatabase'], site: 'graz' },
    reverts: [
      {
        file: 'src/services/volume-moves/node/node-transfer.ts',
        find: "return { ...data, mode: 'stop',",
        replace: "return { ...data, owners: [], volumes: [], mode: 'stop',",
      },
    ],
    caught: /shops\/no-lost-sale/,
  },
  'a micro cloud keeps an offline box that has the database': {
    round: { steps: ['loseCloudWorker'], site: 'chain-south-linz' },
    reverts: [
      {
        file: 'src/features/micro-clouds/core/orchestrator/child-formations.ts',
        find: '...(holders.length > 0 && { holders }),',
        replace: '',
      },
      {
        file: 'src/features/micro-clouds/core/orchestrator/child-formations.ts',
        find: '(!one.lost || hasVolumes(state, one))',
        replace: '!one.lost',
      },
      {
        file: 'src/data/core/data-table.ts',
        find: 'hasAnyAt(child: string): boolean {',
        replace: 'hasAnyAt(child: string): boolean { return false;',
      },
      {
        file: 'src/data/core/removed-children.ts',
        find: 'if (acceptsLoss || !isMissed || record.isDisposable) {',
        replace: 'if (true) {',
      },
    ],
    caught: /shops\/no-lost-sale: \S+ on linz-3 lacks \d+ of \d+ sales/,
  },
  'a cordon of the only box stops nothing': {
    round: { steps: ['cordonBox'], site: 'jena' },
    reverts: [FORGETS_UNAVAILABLE_NODES],
    caught: /shops\/no-needless-downtime: \S+ on jena is stopped without an update/,
  },
  'an upgrade stops nothing': {
    round: { steps: ['upgrade'], site: 'jena' },
    reverts: [FORGETS_UNAVAILABLE_NODES],
    caught: /shops\/no-needless-downtime: .* is stopped without an update/,
  },
  'an offline worker does not take a service away from its site': {
    round: { steps: ['cutLan'], site: 'graz' },
    reverts: [FORGETS_UNAVAILABLE_NODES],
    caught: /shops\/no-needless-downtime: \S+ on graz-2 is stopped without an update/,
  },
  'an update downloads its artifact before it stops the database': {
    round: { steps: ['update'], site: 'jena' },
    reverts: [
      {
        file: 'src/services/rollouts/core/staging.ts',
        find: 'return plan.context.observations.reportOf(instance)?.isStaged === true;',
        replace: 'return true;',
      },
    ],
    caught: /shops\/no-needless-downtime: \S+ has been without db/,
  },
  'a misspelt label stops nothing': {
    round: { steps: ['misspeltLabel'], site: 'jena' },
    reverts: [
      {
        file: 'src/services/rollouts/core/site-updates.ts',
        find: "return places.every((place) => place === 'unknown');",
        replace: 'return false;',
      },
    ],
    caught: /shops\/no-needless-downtime: .* is stopped without an update/,
  },
  'a version that crashes only at the last site is rolled back': {
    round: { steps: ['crashingAtOneSite'], site: 'chain-south-linz' },
    reverts: [
      {
        file: 'src/releases/core/verdict.ts',
        find: 'present.every((one) => plan.isProven(one) && hasStayedReady(plan, one))',
        replace: 'present.every((one) => plan.isProven(one))',
      },
      {
        file: 'src/releases/core/verdict.ts',
        find: "plan.service.owner === 'user' || isJudgedAtSite(plan, instance)",
        replace: "plan.service.owner === 'user'",
      },
    ],
    caught: /shops\/no-needless-downtime: chain-south-linz has been without db/,
  },
  'a site that was offline during a restore converges': {
    round: { steps: ['restoreSnapshot'], site: 'jena' },
    reverts: [
      {
        file: 'src/core/orchestrator/state/version-stamps.ts',
        find: 'epoch === stampedEpoch(state, member, version)',
        replace: 'epoch.startsWith(state.epoch)',
      },
    ],
    caught: /shops\/accurate-root-view: /,
    seed: 3,
  },
  'no member of an application switches before all are staged': {
    round: { steps: ['updateSeveralMembers'], site: 'jena' },
    reverts: [
      {
        file: 'src/services/applications/core/switchover.ts',
        find: '(!one.isStaging || observations.reportOf(one)?.isStaged === true);',
        replace: 'true;',
      },
    ],
    caught: /shops\/whole-application: /,
  },
  'a misspelt label in one member stops no member': {
    round: { steps: ['memberWithMisspeltLabel'], site: 'jena' },
    reverts: [
      {
        file: 'src/services/applications/core/site-releases.ts',
        find: 'if (isPlaceless(plan) && lastWorking(plan.service)) return true;',
        replace: '',
      },
    ],
    caught: /shops\/unchanged-members-stay: /,
    seed: 5,
  },
  'a release restarts only the members that it changes': {
    round: { steps: ['updateOneMember'], site: 'jena' },
    reverts: [
      {
        file: 'src/services/applications/core/store-members.ts',
        find: 'const result = storeService(state, member, this.#changes, this.#atMs);',
        replace: `const env = { ...spec.env, APPLIED_AT: String(this.#atMs) };
          const stamped = { ...member, spec: { ...spec, env } };
          const result = storeService(state, stamped, this.#changes, this.#atMs);`,
      },
    ],
    caught: /shops\/unchanged-members-stay: /,
  },
};
