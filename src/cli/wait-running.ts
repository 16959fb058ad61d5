/**
 * Waits until services are ready, and shows the progress. An instance counts only after it has been
 * ready for a moment, because a program that crashes right away is briefly ready too.
 */

import { fullName, namespaceOf } from '../core/base/namespaces.ts';
import { downloadedShare, showsProgress } from '../core/model/download-progress.ts';
import {
  CodedError,
  type ErrorCode,
  type ErrorDetail,
  withoutTitle,
} from '../core/model/errors.ts';
import type { AffectedService } from '../core/model/requests.ts';
import type { RolloutView } from '../core/model/rollouts/view-schema.ts';
import { isSameProgram } from '../core/model/spec/spec-change.ts';
import type { InstanceView, ServiceView } from '../core/model/views/views.ts';
import { printUndoOffers } from '../data/cli/undo-offers.ts';
import { describeSiteProgress, sitesToUpdate } from '../services/waves/cli/rollout-progress.ts';
import { ROLLOUT_POLL_MS, RolloutWatch } from '../services/waves/cli/rollout-watch.ts';
import type { ApiClient } from './api/api-client.ts';
import { FIRST_SYNC_MS, follow, orDue } from './api/follow.ts';
import { HintedError } from './hinted-error.ts';
import { showProgress, type WaitStatus } from './output/progress.ts';
import { printable, type Shell } from './shell.ts';
import { WaitLimit } from './wait-limit.ts';

/** How long an instance has to run without a crash. */
const STABLE_AFTER_MS = 2_000;

const NO_RESPONSE = 'the orchestrator has not responded yet';
const UNANSWERED: WaitStatus = { outline: NO_RESPONSE, summary: NO_RESPONSE, obstacles: [] };

/** The maximum number of services in a progress line, and of warnings about a service. */
const SHOWN_MAX = 8;

/** Returns the message to print for a service once `waitForServices` has succeeded. */
export async function runningMessage(client: ApiClient, name: string): Promise<string> {
  const { isCanaryReady, phase, reason, skipped, wanted } = await client.service(name);
  if (isCanaryReady) return `service/${name} ${reason}`;
  if (phase === 'STOPPED') return `service/${name} stays stopped (${printable(reason)})`;
  if (skipped) {
    const { count, reasons } = skipped;
    const more = count > reasons.length ? [`${count - reasons.length} more`] : [];
    const outcome =
      count < wanted
        ? `is running, with ${wanted - count} of ${wanted} up to date`
        : 'is not up to date everywhere yet';
    const lines = [...reasons, ...more].map((one) => `\n  skipped: ${printable(one)}`);
    return `service/${name} ${outcome}${lines.join('')}`;
  }
  if (phase === 'COMPLETED') return `service/${name} has completed`;
  return wanted === 0
    ? `service/${name} has no instances, so its program has not been tested`
    : `service/${name} is running`;
}

/** Returns the warnings to print for a service. */
export async function warningsAbout(client: ApiClient, name: string): Promise<string> {
  const lines = await listWarnings(client, await client.service(name));
  return lines.map((line) => `warning: ${printable(line)}\n`).join('');
}

/**
 * Lists what nodes report for running instances, such as a port that cannot be closed, as well as a
 * published port that is not open, and any services that the service uses but that do not exist.
 */
async function listWarnings(client: ApiClient, service: ServiceView): Promise<string[]> {
  const { name, phase, reason, skipped, spec } = service;
  const instances = await client.instances(name);
  const lines = instances.filter(isReady).flatMap(({ child, id, node, reason }) => {
    const warning = withoutRestarts(reason);
    return warning ? `${id} on ${node || child}: ${warning}` : [];
  });
  if (spec.publish.length > 0 && phase === 'RUNNING' && !skipped && reason !== '')
    lines.unshift(`service/${name}: ${reason}`);
  const unknown = (await unknownUses(client, service)).map(
    (used) => `${name} uses the service ${used}, which does not exist`,
  );
  return [...lines.slice(0, SHOWN_MAX), ...unknown];
}

/** An instance keeps the cause of its last restart, however long ago that was. */
function withoutRestarts(reason: string): string {
  return reason
    .split('; ')
    .filter((part) => !part.includes(', restarted'))
    .join('; ');
}

/**
 * Returns the services that this service uses but that do not exist. Only the root can tell,
 * because in a cluster the name may refer to a service at a higher level.
 */
async function unknownUses(
  client: ApiClient,
  { name, spec: { uses } }: ServiceView,
): Promise<readonly string[]> {
  const namespace = namespaceOf(name);
  // Skip services of other namespaces, which the user may not see. The orchestrator has already
  // checked those.
  const used = uses
    .map(({ service }) => fullName(service, namespace))
    .filter((service) => namespaceOf(service) === namespace);
  if (used.length === 0) return [];
  const known = new Set((await client.services()).map((service) => service.name));
  const unknown = used.filter((service) => !known.has(service));
  return unknown.length > 0 && (await client.status()).parent === null ? unknown : [];
}

/**
 * Waits until the services are ready at all online sites. Throws `update_failed` once a rollback
 * has finished, `rollout_halted`, `rollout_pending`, `service_failed`, or `timed_out` with the
 * reasons if the services are not ready in time, and `conflict` if a later version is ready
 * instead. The services in `removed` may disappear.
 */
export async function waitForServices(
  client: ApiClient,
  shell: Shell,
  names: readonly string[],
  timeoutMs: number | undefined,
  removed: readonly string[] = [],
): Promise<void> {
  const services = new Map<string, ServiceView>();
  try {
    await watchUntilReady(client, shell, { names, removed, services, timeoutMs });
  } catch (error) {
    const mayHaveRolledBack =
      error instanceof CodedError && ['update_failed', 'rollout_halted'].includes(error.code);
    const failed = names
      .flatMap((name) => services.get(name) ?? [])
      .filter(({ failedUpdate, halted }) => mayHaveRolledBack && (failedUpdate || halted));
    for (const service of new Map(failed.map((one) => [one.application ?? one.name, one])).values())
      await printUndoOffers(client, shell, service);
    throw error;
  }
}

interface ServiceWatch {
  readonly names: readonly string[];
  readonly removed: readonly string[];
  /** Receives the latest view of each service. */
  readonly services: Map<string, ServiceView>;
  readonly timeoutMs: number | undefined;
}

async function watchUntilReady(
  client: ApiClient,
  shell: Shell,
  { names, removed, services, timeoutMs }: ServiceWatch,
): Promise<void> {
  const instances = new Map<string, InstanceView>();
  /** The first view of each service, which shows the awaited version and earlier failures. */
  const atStart = new Map<string, ServiceView>();
  const proof = new ReadySince(shell.nowMs());
  /** The time until the service counts as ready, or Infinity if waiting alone is not enough. */
  const remainingMs = (name: string) => {
    const service = services.get(name);
    if (!service && removed.includes(name)) return 0;
    return runs(service) ? proof.lacksMs(service, instances) : Number.POSITIVE_INFINITY;
  };
  const openNames = () => names.filter((name) => remainingMs(name) > 0);
  const returns = (one: ServiceView) => isReturning(one, remainingMs(one.name), instances);
  const messages = follow(client, ['service', 'instance'], { lost: () => {} });
  const limit = new WaitLimit(timeoutMs, performance.now());
  const rollouts = new RolloutWatch({ client, limit, shell });
  let synced = false;
  const progress = showProgress(shell.stderr, () => {
    const hasSites = names.some((name) => services.get(name)?.spec.replicas === 'per-site');
    if (!synced || (hasSites && !rollouts.views)) return UNANSWERED;
    const ratio = shareReady(names, services, instances);
    const atSites = waitingForSites(rollouts.views ?? [], shell.nowMs());
    return atSites ?? { ...waitingFor(openNames(), services, instances), ratio };
  });
  const { program } = client.transport;
  let failure: CodedError | undefined;
  let arriving = messages.next();
  try {
    for (;;) {
      const views = names.flatMap((name) => services.get(name) ?? []);
      const openMs = names.map(remainingMs).filter((ms) => ms > 0);
      if (synced) failure ??= findFailure(views, atStart, program);
      if (failure) limit.seeFailure(performance.now());
      const leftMs = limit.remainingMs(performance.now(), synced ? 0 : FIRST_SYNC_MS);
      const returning = failure ? views.filter(returns) : [];
      if (failure && (returning.length === 0 || leftMs === 0))
        throw withUnready(failure, returning, instances);
      const isDone = synced && !failure && openMs.length === 0;
      if (isDone && (leftMs === 0 || !(await rollouts.hasArrivingSites(views))))
        return throwSuperseded(names, services, atStart);
      if (synced) rollouts.check(failure ? [] : unready(names, services));
      if (synced) progress.changed();
      if (leftMs === 0) throw timedOut(openNames(), services, instances, limit.totalMs, program);
      const next = await orDue(arriving, Math.min(leftMs, ROLLOUT_POLL_MS, ...openMs));
      if (next === 'due') continue;
      arriving = messages.next();
      const message = next.value;
      if (message?.kind === 'synced') {
        synced = true;
        for (const [name, view] of services) if (!atStart.has(name)) atStart.set(name, view);
      } else if (message?.kind === 'service') {
        set(services, message.name, message.view);
        if (message.view && names.includes(message.name)) limit.seeService(message.view);
      } else if (message?.kind === 'instance') {
        const { name, view } = message;
        set(instances, name, view);
        proof.see(name, view, synced);
        if (view && names.includes(view.service)) limit.seeInstance(view, performance.now());
      }
    }
  } finally {
    progress.end();
    // Not awaited: the generator may be blocked on the network until the client closes.
    arriving.catch(() => {});
    messages.return(undefined).catch(() => {});
  }
}

function unready(names: readonly string[], services: ReadonlyMap<string, ServiceView>) {
  return names.flatMap((name) => services.get(name) ?? []).filter((service) => !runs(service));
}

/** Why waiting longer cannot bring one of the services to the requested state, if that is so. */
function findFailure(
  views: readonly ServiceView[],
  atStart: ReadonlyMap<string, ServiceView>,
  program: string,
): CodedError | undefined {
  const isNew = ({ failedUpdate, name }: ServiceView) =>
    failedUpdate?.generation !== atStart.get(name)?.failedUpdate?.generation;
  const halted = views.find((one) => one.halted);
  return (
    collectError('update_failed', views.filter(isNew), describeFailedUpdate) ??
    collectError('rollout_halted', views, (one) => one.halted, halted && hintAt(halted, program)) ??
    collectError('service_failed', views, (one) => (one.hasGivenUp ? one.reason : undefined))
  );
}

function describeFailedUpdate({ failedUpdate: failed }: ServiceView): string | undefined {
  return failed ? `version ${failed.generation} failed: ${failed.reason}` : undefined;
}

/** The members of an application share its verdict, so a healthy one must not get the blame. */
function collectError(
  code: ErrorCode,
  views: readonly ServiceView[],
  describe: (view: ServiceView) => string | undefined,
  hint?: string,
): CodedError | undefined {
  const all = views.flatMap((view) => {
    const { application, name } = view;
    const isShared = application && code !== 'service_failed';
    const field = isShared ? `application/${application}` : `service/${name}`;
    const message = describe(view);
    return message === undefined ? [] : { field, message };
  });
  // The longest message is that of a healthy member, which names the member that has failed.
  const byLength = all.sort((a, b) => a.message.length - b.message.length);
  const details = [...new Map(byLength.map((one) => [one.field, one])).values()];
  const what = details[0]?.field;
  if (what === undefined) return undefined;
  return hint ? new HintedError(code, what, details, hint) : new CodedError(code, what, details);
}

/** Whether a rollback, here or at a site, has yet to make the earlier version ready. */
function isReturning(
  { failedUpdate, halted, hasGivenUp, name }: ServiceView,
  remainingMs: number,
  instances: ReadonlyMap<string, InstanceView>,
): boolean {
  if (halted) return halted.includes('rolled back') && instancesOf(name, instances).some(isDown);
  return failedUpdate !== null && !hasGivenUp && remainingMs > 0;
}

function withUnready(
  failure: CodedError,
  returning: readonly ServiceView[],
  instances: ReadonlyMap<string, InstanceView>,
): CodedError {
  const { code, details, hint, message } = failure;
  const more = returning.map((one) => ({
    field: 'not ready again yet',
    message: outline(one, instances, undefined),
  }));
  return new HintedError(code, withoutTitle(code, message), [...details, ...more], hint);
}

/** Covers what has happened between the change and the start of a watch. */
export async function throwIfReplaced(
  client: ApiClient,
  affected: ReadonlyMap<string, AffectedService>,
): Promise<void> {
  const revised = (affected.size > 0 ? await client.services() : []).filter(
    ({ name, revisedAtMs = 0 }) => (affected.get(name)?.revisedAtMs ?? revisedAtMs) !== revisedAtMs,
  );
  const failure = collectError('update_failed', revised, describeFailedUpdate);
  if (failure) throw failure;
  for (const { generation, name } of revised) {
    const { isRevised, version } = affected.get(name) ?? {};
    if (isRevised && version !== generation) throw superseded(name);
  }
}

function superseded(name: string): CodedError {
  const what = `a later version of service/${name} replaced this one during the wait`;
  return new HintedError('conflict', what, [], `See its versions: tendril history ${name}`);
}

/** A release must not count as successful because a later one has become ready in its place. */
function throwSuperseded(
  names: readonly string[],
  services: ReadonlyMap<string, ServiceView>,
  atStart: ReadonlyMap<string, ServiceView>,
): void {
  for (const name of names) {
    const [first, last] = [atStart.get(name), services.get(name)];
    if (!first || !last || runs(first) || first.generation === last.generation) continue;
    if (last.isHeld) continue; // its spec is that of the release that waits
    if (isSameProgram(first.spec, last.spec)) continue; // a restart, or other values
    throw superseded(name);
  }
}

/** The ways out of a halt. */
function hintAt({ application, name, owner, rollbackTo }: ServiceView, program: string): string {
  const target = application ? `app/${application}` : `service/${name}`;
  // Only the orchestrator that declares a service has its rollout.
  if (owner !== 'user') return `See its versions: ${program} history ${target}`;
  return [
    'Apply a corrected version, or run one of these:',
    `${program} rollout status ${target}   # see each site`,
    ...(rollbackTo ? [`${program} rollback ${target} --to ${rollbackTo}  # return all sites`] : []),
    `${program} rollout resume ${target}   # continue despite the failures`,
  ].join('\n    ');
}

function runs(service: ServiceView | undefined): boolean {
  if (!service) return false;
  if (service.isCanaryReady || service.phase === 'STOPPED') return true; // the next step is the user's
  if (service.skipped) return true; // the remaining sites catch up when they return
  if (service.isHeld) return true; // no command at the site waits for the parent's next release
  const settled =
    service.phase === 'RUNNING' ||
    service.phase === 'COMPLETED' ||
    (service.wanted === 0 && service.phase !== 'REQUESTED');
  return service.running === service.wanted && settled;
}

/**
 * Tracks how long each instance has been ready. This program measures that with its own clock,
 * because the orchestrator's may differ. The orchestrator's time is used only for instances that
 * were already ready at the start.
 */
class ReadySince {
  readonly #startedMs: number;
  readonly #runs = new Map<string, { readonly run: string; readonly sinceMs: number }>();

  /** `startedMs` is the time at which the watch started. */
  constructor(startedMs: number) {
    this.#startedMs = startedMs;
  }

  see(id: string, view: InstanceView | null, synced: boolean): void {
    if (view === null || !isReady(view)) {
      this.#runs.delete(id);
      return;
    }
    const run = `${view.restarts} ${view.sinceMs}`;
    if (this.#runs.get(id)?.run === run) return;
    const beforeMs = synced ? 0 : Math.max(0, this.#startedMs - view.sinceMs);
    this.#runs.set(id, { run, sinceMs: performance.now() - beforeMs });
  }

  /** The time until all instances count as stable, or Infinity if too few of them are ready. */
  lacksMs(service: ServiceView | undefined, instances: ReadonlyMap<string, InstanceView>): number {
    if (!service) return Number.POSITIVE_INFINITY;
    if (service.phase === 'STOPPED' || service.phase === 'COMPLETED') return 0;
    const running = instancesOf(service.name, instances).flatMap(
      ({ id }) => this.#runs.get(id) ?? [],
    );
    // A held release may want more instances than the active one has.
    const wanted = service.isHeld
      ? service.running
      : service.wanted - (service.skipped?.count ?? 0);
    if (running.length < wanted) return Number.POSITIVE_INFINITY;
    const oldestMs = performance.now() - STABLE_AFTER_MS;
    return Math.max(0, ...running.map(({ sinceMs }) => Math.ceil(sinceMs - oldestMs)));
  }
}

/** Undefined if the instances say more, as they do for a rollout to the own nodes only. */
function waitingForSites(views: readonly RolloutView[], nowMs: number): WaitStatus | undefined {
  const hasSites = views.some((view) => {
    const sites = sitesToUpdate(view);
    return sites.length > 1 || sites[0]?.hold || view.waves.some(({ untilMs }) => untilMs);
  });
  if (!hasSites) return undefined;
  const all = views.map((view) => describeSiteProgress(view, nowMs));
  const shown = all.slice(0, SHOWN_MAX);
  return {
    outline: shown.map((one) => one.outline).join('; '),
    summary: shown.map((one) => one.summary).join('; '),
    obstacles: all.flatMap((one) => one.obstacles),
    ratio: all.reduce((sum, { ratio }) => sum + (ratio || 0), 0) / all.length,
  };
}

/** The download is the first half of an instance's progress. */
function shareReady(
  names: readonly string[],
  services: ReadonlyMap<string, ServiceView>,
  instances: ReadonlyMap<string, InstanceView>,
): number {
  const lacking = unready(names, services).map(({ generation, name, wanted }) => {
    const done = instancesOf(name, instances)
      .filter((one) => one.generation === generation)
      .map(
        (one) =>
          (downloadedShare(one.reason) ?? (isReady(one) ? 2 : Number(one.child !== null))) / 2,
      )
      .reduce((sum, share) => sum + share, 0);
    // The bar is not full until the service has settled.
    return Math.max(0.1, 1 - done / Math.max(1, wanted));
  });
  return 1 - lacking.reduce((sum, share) => sum + share, 0) / names.length;
}

function waitingFor(
  names: readonly string[],
  services: ReadonlyMap<string, ServiceView>,
  instances: ReadonlyMap<string, InstanceView>,
): WaitStatus {
  const obstacles = names.flatMap((name) => {
    const service = services.get(name);
    const told = troubled(name, instances).map((instance) => ({
      reason: instance.reason,
      text: `${instance.id} ${stateOf(instance)}: ${instance.reason}`,
    }));
    if (service?.reason)
      told.push({ reason: service.reason, text: `${name} ${service.phase}: ${service.reason}` });
    return told.map((one) => ({ subject: name, ...one }));
  });
  const listed = (describe: (service: ServiceView | undefined) => string, separator: string) => {
    const shown = names.slice(0, SHOWN_MAX).map((name) => describe(services.get(name)));
    return [
      ...shown,
      ...(names.length > SHOWN_MAX ? [`and ${names.length - SHOWN_MAX} more`] : []),
    ].join(separator);
  };
  return {
    outline: listed(
      (service) => outline(service, instances, service && troubled(service.name, instances)[0]),
      '; ',
    ),
    summary: listed(
      (service) =>
        service
          ? `${service.name} ${countReady(service, instances)}/${service.wanted} ready`
          : 'not created yet',
      ', ',
    ),
    obstacles,
  };
}

/**
 * Formats a service's progress, such as `web 1/3 ready, DEGRADED (web-3 REQUESTED: no node has 4
 * cores free)`. `trouble` is the instance to describe in the parentheses.
 */
function outline(
  service: ServiceView | undefined,
  instances: ReadonlyMap<string, InstanceView>,
  trouble: InstanceView | undefined,
): string {
  if (!service) return 'not created yet';
  // The usual prefix would push the numbers off a narrow terminal.
  if (trouble && showsProgress(trouble.reason)) return `${trouble.id}: ${trouble.reason}`;
  if (!trouble && showsProgress(service.reason)) return `${service.name}: ${service.reason}`;
  const running = countReady(service, instances);
  const phase = running < service.running ? '' : `, ${service.phase}`;
  const why = trouble
    ? ` (${trouble.id} ${stateOf(trouble)}: ${trouble.reason})`
    : service.reason
      ? ` (${service.reason})`
      : '';
  const watched =
    runs(service) && phase !== '' && !why
      ? `, checking for ${STABLE_AFTER_MS / 1000} s that it does not crash`
      : '';
  return `${service.name} ${running}/${service.wanted} ready${phase}${why}${watched}`;
}

/**
 * Returns the number of ready instances. Once the service has settled, its count is capped by the
 * views of its instances, which may be newer.
 */
function countReady(service: ServiceView, instances: ReadonlyMap<string, InstanceView>): number {
  if (!runs(service)) return service.running;
  return Math.min(service.running, instancesOf(service.name, instances).filter(isReady).length);
}

function troubled(service: string, instances: ReadonlyMap<string, InstanceView>): InstanceView[] {
  return instancesOf(service, instances).filter(
    (instance) => instance.reason !== '' && !isReady(instance),
  );
}

function timedOut(
  names: readonly string[],
  services: ReadonlyMap<string, ServiceView>,
  instances: ReadonlyMap<string, InstanceView>,
  timeoutMs: number,
  program: string,
): CodedError {
  const details: ErrorDetail[] = [];
  for (const name of names) {
    const service = services.get(name);
    if (!service) continue;
    details.push({ field: `service/${name}`, message: outline(service, instances, undefined) });
    for (const instance of instancesOf(name, instances)) {
      if (isReady(instance)) continue;
      details.push({
        field: `instance/${instance.id}`,
        message: `${stateOf(instance)}${instance.reason ? `: ${instance.reason}` : ''}`,
      });
      // Skip the list of refusals if there is only one, because it would repeat the reason above.
      if (instance.refusals.length < 2) continue;
      for (const { child, detail } of instance.refusals)
        details.push({ field: `instance/${instance.id}`, message: `${child}: ${detail}` });
    }
  }
  const what = `${names.join(', ')} not ready after ${timeoutMs / 1000} s`;
  const failed = names.find((name) =>
    instancesOf(name, instances).some(({ state }) => state === 'FAILED'),
  );
  if (failed === undefined) return new CodedError('timed_out', what, details);
  const hint = instancesOf(failed, instances).some(({ exitCode }) => exitCode === 0)
    ? 'The program exits and is restarted. To run it only once, set restart.policy: never (docs/how-to/applications.md), or use kind: Task.'
    : `See its output: ${program} logs ${failed}`;
  return new HintedError('timed_out', what, details, hint);
}

function isReady({ ready, state }: InstanceView): boolean {
  return ready && (state === 'RUNNING' || state === 'COMPLETED');
}

function isDown(instance: InstanceView): boolean {
  return !isReady(instance) && instance.state !== 'LOST' && instance.state !== 'STOPPED';
}

function stateOf({ ready, state }: InstanceView): string {
  return state === 'RUNNING' && !ready ? 'not ready' : state;
}

function instancesOf(
  service: string,
  instances: ReadonlyMap<string, InstanceView>,
): InstanceView[] {
  return [...instances.values()].filter((instance) => instance.service === service);
}

function set<V>(map: Map<string, V>, name: string, view: V | null): void {
  if (view === null) map.delete(name);
  else map.set(name, view);
}
