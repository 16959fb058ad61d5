/** What operators can do to a rollout. */

import { scopeOfName } from '../../../core/access/scopes.ts';
import { must } from '../../../core/base/assert.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { ok } from '../../../core/base/result.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import type { RolloutView } from '../../../core/model/rollouts/view-schema.ts';
import type {
  RequestDefinition,
  RequestDefinitions,
  RequiredPermission,
} from '../../../core/orchestrator/requests/definition.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import type { Changes, RequestResult } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { entriesOf, revisionsIn } from '../../../releases/core/history.ts';
import { findHaltOf } from '../../../releases/core/revisions.ts';
import type { ServiceReturn } from '../../../releases/core/rollbacks.ts';
import { rollbackService } from '../../../releases/core/rollbacks.ts';
import { rollbackApplication } from '../../applications/core/application-requests.ts';
import { APPLICATION_REQUESTS } from '../../applications/core/requests.ts';
import { applyVersionDecision } from '../../applications/core/verdicts.ts';
import { SERVICE_REQUESTS } from '../../reconcile/core/requests.ts';
import { hasCanary, promoteCanary } from '../../rollouts/core/release-requests.ts';
import { skipSilent } from '../../rollouts/core/silent-sites.ts';
import { currentVersion, isOnTrial, lastWorking, specOf } from '../../rollouts/core/versions.ts';
import { clusterOfInstance } from './orders.ts';
import type { PinRequest } from './pins.ts';
import {
  acceptsPins,
  createPin,
  findPinRollbacks,
  refreshOwnSpecs,
  refusePinnedSpecs,
} from './pins.ts';
import type { RolloutRecord, RolloutTarget } from './records.ts';
import {
  NO_SOAK,
  RolloutTable,
  servicesOfRollout,
  storeRollout,
  subjectOfRollout,
  wavePolicyOf,
} from './records.ts';

export const ROLLOUT_ACTIONS = ['pause', 'resume', 'promote', 'skip', 'abort', 'expedite'] as const;
export type RolloutAction = (typeof ROLLOUT_ACTIONS)[number];

export type RolloutRequest =
  | (RolloutTarget & { readonly type: 'steerRollout'; readonly action: RolloutAction })
  | PinRequest
  | (RolloutTarget & { readonly type: 'unpinSite'; readonly site: string });

interface Steering {
  readonly state: OrchestratorState;
  readonly rollout: RolloutRecord;
  readonly changes: Changes;
  readonly atMs: number;
}

const common = {
  since: 1,
  needs: ({ name }: RolloutTarget): RequiredPermission[] => [['services.write', scopeOfName(name)]],
  quota: null,
  createsIn: null,
};

export const ROLLOUT_REQUESTS = {
  steerRollout: {
    ...common,
    audit: (request) => ({ action: request.action, subject: subjectOfRollout(request) }),
    refuseSender: (state, sender, request) => {
      const rollback = findAbortRollback(state, request);
      return rollback?.type === 'rollbackApplication'
        ? APPLICATION_REQUESTS.rollbackApplication.refuseSender(state, sender, rollback)
        : null;
    },
    // The rollback of an application checks its quota itself.
    quota: (state, request) => {
      const rollback = findAbortRollback(state, request);
      if (rollback?.type !== 'rollbackService') return null;
      return SERVICE_REQUESTS.rollbackService.refuse(state, rollback);
    },
    apply: withRollout((steering, { action }) => ACTIONS[action](steering)),
  },
  pinSite: {
    ...common,
    audit: ({ site, version, ...target }) => ({
      action: 'pin',
      subject: subjectOfRollout(target),
      details: { site, version },
    }),
    quota: refusePinnedSpecs,
    apply: withRollout((steering, request) => {
      const { rollout, state } = steering;
      const pin = createPin(state, rollout, request);
      if (!pin.ok) return pin;
      const { site, version } = request;
      const isKnown = rollout.pins.some((one) => one.site === site && one.version === version);
      if (!isKnown) refreshOwnSpecs(state, pin.value);
      const others = rollout.pins.filter((one) => one.site !== site);
      const pins = isKnown ? rollout.pins : [...others, pin.value];
      const fields = site === state.name && !isKnown ? { pins, ownVerdict: undefined } : { pins };
      return amend(steering, fields, `${site} is pinned to version ${version}`);
    }),
  },
  unpinSite: {
    ...common,
    audit: ({ site, ...target }) => ({
      action: 'unpin',
      subject: subjectOfRollout(target),
      details: { site },
    }),
    apply: withRollout((steering, { site }) => {
      const pins = steering.rollout.pins.filter((one) => one.site !== site);
      return amend(steering, { pins }, `${site} is no longer pinned`);
    }),
  },
} satisfies RequestDefinitions<RolloutRequest>;

/** The requests for single services whose host access the sender needs (ADR 0018). */
export function findStartingRequests(
  state: OrchestratorState,
  request: RolloutRequest,
): readonly (ClientRequest | ServiceReturn)[] {
  if (request.type === 'pinSite') return findPinRollbacks(state, request);
  const rollback = request.type === 'steerRollout' && findAbortRollback(state, request);
  if (rollback) return [rollback];
  const action = request.type === 'steerRollout' && request.action;
  const services = action === 'pause' ? [] : servicesOfRollout(state, request);
  if (action !== 'abort') return services.map(({ key }) => ({ type: 'startService', name: key }));
  return services.filter(isOnTrial).map((one) => ({
    type: 'serviceReturn',
    name: one.key,
    spec: specOf(one, must(lastWorking(one), 'a working version')),
  }));
}

function withRollout<Request extends RolloutTarget>(
  handle: (steering: Steering, request: Request) => RequestResult,
): RequestDefinition<Request>['apply'] {
  return (state, request, changes, atMs) => {
    const rollout = state.part(RolloutTable).bySubject.get(subjectOfRollout(request));
    if (!rollout) return refuseRequest('not_found', `rollout of ${request.name}`);
    return handle({ state, rollout, changes, atMs }, request);
  };
}

function amend(steering: Steering, fields: Partial<RolloutRecord>, event: string): RequestResult {
  const { changes, rollout, state } = steering;
  const amended = { ...rollout, ...fields };
  if (isEqual(amended, rollout)) return ok({ effect: 'unchanged', name: rollout.name });
  storeRollout(state, amended, changes);
  changes.event(subjectOfRollout(rollout), event);
  return ok({ effect: 'changed', name: rollout.name });
}

function refuse({ rollout }: Steering, problem: string): RequestResult {
  return refuseRequest('conflict', `the rollout of ${rollout.name} ${problem}`);
}

const ACTIONS: Readonly<Record<RolloutAction, (steering: Steering) => RequestResult>> = {
  pause,
  resume,
  promote,
  skip,
  abort,
  expedite: (steering) =>
    amend(steering, { isUrgent: true }, 'the rollout ignores maintenance windows'),
};

/** The actions that are accepted now, and that suit the state that the view shows. */
export function listActions(
  state: OrchestratorState,
  rollout: RolloutRecord,
  shown: RolloutView['state'],
): RolloutView['actions'] {
  const isStopped = shown === 'paused' || shown === 'halted';
  const isRunning = shown === 'progressing' || shown === 'awaiting-approval';
  const canaries = canariesOf(state, rollout);
  // A canary can be promoted before it is ready, but that is not suggested.
  const isPromotable =
    canaries.length > 0
      ? shown === 'awaiting-approval' && canaries.some((one) => one.promoted !== one.generation)
      : hasWaitingWave(rollout);
  const isAbortable =
    findAbortRollback(state, { ...rollout, action: 'abort' }) || findTrial(state, rollout);
  return [
    isRunning && isPromotable && ('promote' as const),
    isRunning && !explainNoPause(state, rollout) && ('pause' as const),
    isStopped && ('resume' as const),
    (isRunning || isStopped) && isAbortable !== undefined && ('abort' as const),
    acceptsPins(state, rollout) && ('pin' as const),
  ].filter((action) => action !== false);
}

function explainNoPause(state: OrchestratorState, rollout: RolloutRecord): string | undefined {
  if (rollout.cause === 'creation') return 'is its first, so sites have nothing to keep';
  if (rollout.cause === 'rollback') return 'is a rollback, which cannot be paused';
  return servicesOfRollout(state, rollout).every((one) => currentVersion(one)?.outcome === 'worked')
    ? 'has finished; to keep a site on its version, use tendril rollout pin'
    : undefined;
}

function canariesOf(state: OrchestratorState, rollout: RolloutRecord): ServiceRecord[] {
  return servicesOfRollout(state, rollout).filter((one) => hasCanary(state, one));
}

function hasWaitingWave({ progress: { awaited, soak } }: RolloutRecord): boolean {
  return Boolean(awaited || soak);
}

/** A service whose update an abort would fail. */
function findTrial(state: OrchestratorState, rollout: RolloutRecord): ServiceRecord | undefined {
  if (rollout.cause === 'rollback') return undefined;
  return servicesOfRollout(state, rollout).find(isOnTrial);
}

function pause(steering: Steering): RequestResult {
  const problem = explainNoPause(steering.state, steering.rollout);
  if (problem) return refuse(steering, problem);
  return amend(steering, { isPaused: true }, 'the rollout is paused');
}

function resume(steering: Steering): RequestResult {
  const { rollout, state } = steering;
  const halting = (wavePolicyOf(rollout) ? [] : rollout.members)
    .flatMap(({ key }) => state.instancesOf(key))
    .filter(({ haltReason }) => haltReason !== undefined)
    .map((one) => clusterOfInstance(state, one) || state.name);
  if (rollout.ownVerdict?.failure && !wavePolicyOf(rollout)) halting.push(state.name);
  const failed = [...new Set([...(rollout.progress.halt?.sites ?? []), ...halting])];
  const accepted = [...new Set([...rollout.accepted, ...failed])];
  const progress = { ...rollout.progress, halt: undefined, switched: undefined };
  const despite = failed.length > 0 ? ` despite the failure at ${listNames(failed)}` : '';
  const fields = { isPaused: undefined, accepted, progress };
  return amend(steering, fields, `the rollout is resumed${despite}`);
}

function promote(steering: Steering): RequestResult {
  const { changes, rollout, state } = steering;
  const { halt, passed, released } = rollout.progress;
  if (halt || rollout.isPaused)
    return refuse(steering, `is ${halt ? 'halted' : 'paused'}; use tendril rollout resume`);
  const canaries = canariesOf(state, rollout);
  if (canaries.length > 0) {
    const isChanged = canaries.map((one) => promoteCanary(state, one, changes)).includes(true);
    return ok({ effect: isChanged ? 'changed' : 'unchanged', name: rollout.name });
  }
  // A repeated command must not skip a wave whose sites are still updating.
  if (!hasWaitingWave(rollout))
    return refuse(
      steering,
      'has no canary or wave that waits for promotion; to skip its windows, use tendril rollout resume --now',
    );
  if (released[passed]) return endWave(steering);
  const progress = { ...rollout.progress, awaited: undefined };
  return amend(steering, { isApproved: true, progress }, 'the next wave is approved');
}

function skip(steering: Steering): RequestResult {
  const { changes, rollout, state } = steering;
  const instances = servicesOfRollout(state, rollout).flatMap(({ key }) => state.instancesOf(key));
  const silent = skipSilent(state, instances, changes);
  if (silent.length === 0) return endWave(steering);
  changes.event(subjectOfRollout(rollout), `the rollout continues without ${listNames(silent)}`);
  return ok({ effect: 'changed', name: rollout.name });
}

/** A site can report a window or a lock forever, so an operator must be able to move on. */
function endWave(steering: Steering): RequestResult {
  const { isPaused, progress: before } = steering.rollout;
  const current = before.released[before.passed];
  if (!current || before.halt || isPaused)
    return refuse(steering, 'has no wave in progress, and waits for no silent site');
  const progress = { ...before, ...NO_SOAK, awaited: undefined, passed: before.passed + 1 };
  return amend(steering, { progress }, `wave ${current.wave.name} is ended early`);
}

function abort(steering: Steering): RequestResult {
  const { atMs, changes, rollout, state } = steering;
  const rollback = findAbortRollback(state, { ...rollout, action: 'abort' });
  if (rollback?.type === 'rollbackService') return rollbackService(state, rollback, changes, atMs);
  if (rollback) return rollbackApplication(state, rollback, changes, atMs);
  const service = findTrial(state, rollout);
  if (!service)
    return refuse(steering, 'has no unfinished update; use tendril rollback --to VERSION');
  const { generation, key } = service;
  const aborted = `aborted by ${changes.actor ?? 'an operator'}`;
  const halt = findHaltOf(state, subjectOfRollout(rollout));
  const reason = halt === undefined ? aborted : `${halt}; ${aborted}`;
  const failure = { do: 'failVersion', service: key, generation, reason } as const;
  applyVersionDecision(state, failure, atMs, changes);
  return ok({ effect: 'changed', name: rollout.name });
}

/**
 * The rollback that an abort stands for if no version has worked everywhere. One site without
 * capacity, or an update within `provenAfter`, is enough for that, although the held sites run
 * the previous version well.
 */
function findAbortRollback(
  state: OrchestratorState,
  request: RolloutTarget & { readonly action: RolloutAction },
) {
  const rollout = state.part(RolloutTable).bySubject.get(subjectOfRollout(request));
  if (request.action !== 'abort' || rollout?.cause !== 'update') return undefined;
  const services = servicesOfRollout(state, rollout);
  const isOpen = (service: ServiceRecord) => currentVersion(service)?.outcome === 'open';
  if (services.some(isOnTrial) || !services.some(isOpen)) return undefined;
  const { kind, members, name } = rollout;
  const previous = revisionsIn(entriesOf(state, subjectOfRollout(rollout))).findLast(
    ({ generations }) => members.every(({ key, previous }) => (generations[key] ?? 0) <= previous),
  );
  const to = previous?.version;
  if (kind === 'Service') return { type: 'rollbackService', name, to } as const;
  return previous && ({ type: 'rollbackApplication', name, to } as const);
}
