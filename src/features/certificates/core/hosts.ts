/**
 * Keeps the records of the hosts with `tls: auto`.
 *
 *  - certificates/hosts-per-namespace: A host counts against its namespace until its certificate
 *    is forgotten, so replacing hosts does not get a team more certificates.
 *  - certificates/bounded-records: Only a limited number of the hosts that are not admitted have a
 *    record, and an admitted host never loses its place to another one (ADR 0021).
 */
import type { ClockHistory } from '../../../core/base/clock-history.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { takeWithinBytes } from '../../../core/model/messages/json-size.ts';
import { regionOfSite, splitSitePath } from '../../../core/model/sites/site-path.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { AutomaticHost } from '../../../services/connections/core/declared-ports.ts';
import { findEndedKey } from '../../../services/sites/core/ended-sites.ts';
import { certificateLimits } from './limits.ts';
import { DAY_MS, hasEnded, holderNamed, isExposed } from './renewal.ts';
import {
  type CertificateRecord,
  CertificateTable,
  type DistantHolder,
  HostCounts,
  type HostUsage,
  issuerOf,
  type KeyHolder,
} from './state.ts';

/** Let's Encrypt counts the certificates of a week. */
const GRACE_MS = 7 * DAY_MS;

export type HostStep =
  | {
      readonly do: 'use';
      readonly host: string;
      readonly namespace: string;
      readonly usage: HostUsage;
    }
  /** `withdraw` takes an exposed certificate that is no longer served out of use. */
  | { readonly do: 'release' | 'withdraw' | 'forget'; readonly host: string }
  | { readonly do: 'prune'; readonly beforeMs: number };

export function decideHosts(
  state: OrchestratorState,
  hosts: readonly AutomaticHost[],
  { clock, nowMs }: { readonly clock: Pick<ClockHistory, 'hasOutlived'>; readonly nowMs: number },
): HostStep[] {
  const { records, retired } = state.part(CertificateTable);
  const wanted = new Set(hosts.map(({ host }) => host));
  const steps: HostStep[] = [];
  for (const record of records.values()) {
    const { host, issued, unusedSinceMs } = record;
    if (issued && isExposed(state, issued) && !isServed(state, record))
      steps.push({ do: 'withdraw', host });
    if (wanted.has(host)) continue;
    if (unusedSinceMs === undefined) steps.push({ do: 'release', host });
    else if (clock.hasOutlived(unusedSinceMs, GRACE_MS)) steps.push({ do: 'forget', host });
  }
  if (retired.some(({ notAfterMs }) => notAfterMs < nowMs))
    steps.push({ do: 'prune', beforeMs: nowMs });
  return takeWithinBytes([...steps, ...decideUses(state, hosts)], certificateLimits.hostEntryBytes);
}

function decideUses(state: OrchestratorState, hosts: readonly AutomaticHost[]): HostStep[] {
  const table = state.part(CertificateTable);
  const admitted = new HostCounts(table.admitted);
  const waiting = new HostCounts();
  const steps: HostStep[] = [];
  for (const one of hosts) {
    const { host, namespace } = one;
    const known = table.records.get(host);
    const record = known?.namespace === namespace ? known : undefined;
    const isAdmittedNow = !record?.isAdmitted && hasCapacity(state, namespace, admitted);
    if (isAdmittedNow) admitted.add(namespace, 1);
    else if (!record?.isAdmitted && !record?.issued) {
      const { namespaceWaitingHosts, waitingHosts } = certificateLimits;
      if (waiting.total >= waitingHosts || waiting.of(namespace) >= namespaceWaitingHosts) {
        if (known) steps.push({ do: 'forget', host });
        continue;
      }
      waiting.add(namespace, 1);
    }
    const usage = usageOf(one);
    const isCurrent =
      record !== undefined &&
      !isAdmittedNow &&
      record.unusedSinceMs === undefined &&
      isEqual(record.usage, usage) &&
      newHoldersOf(state, record).length === 0;
    if (!isCurrent) steps.push({ do: 'use', host, namespace, usage });
  }
  return steps;
}

export function applyHostStep(
  state: OrchestratorState,
  step: HostStep,
  atMs: number,
  changes: Changes,
): void {
  const table = state.part(CertificateTable);
  if (step.do === 'prune') {
    table.retired = table.retired.filter(({ notAfterMs }) => notAfterMs >= step.beforeMs);
    return;
  }
  changes.hasNewCertificates = true;
  const record = table.records.get(step.host);
  if (step.do === 'use') useHost(state, step);
  else if (!record) return;
  else if (step.do === 'withdraw') {
    if (record.issued && isExposed(state, record.issued)) retire(state, record);
  } else if (step.do === 'release' && record.issued) {
    record.unusedSinceMs ??= atMs;
    record.pending = undefined;
  } else {
    retire(state, record);
    table.delete(step.host);
  }
}

/** Takes the host's certificate out of use. It stays revocable, because copies may exist. */
export function retire(state: OrchestratorState, record: CertificateRecord): void {
  if (!record.issued) return;
  const table = state.part(CertificateTable);
  const {
    challenge: _,
    notBeforeMs: __,
    sealed: ___,
    advisedAtMs: ____,
    ...revocable
  } = record.issued;
  const retired = { ...revocable, service: record.usage.services[0] ?? '', attempts: 0 };
  table.retired = [...table.retired, retired].slice(-certificateLimits.retiredCertificates);
  record.issued = undefined;
}

/** The children that get the host's current key, and are not recorded yet. */
function newHoldersOf(state: OrchestratorState, { issued, usage }: CertificateRecord): KeyHolder[] {
  if (!issued) return [];
  const keyOf = ({ joinedAtMs, name }: KeyHolder) => `${name} ${joinedAtMs}`;
  const known = new Set(issued.holders.map(keyOf));
  return usage.children
    .flatMap((name) => holderNamed(state, name) ?? [])
    .filter((holder) => !known.has(keyOf(holder)));
}

/** Records who gets the host's current key. The regions on a site's path have it too. */
export function addHolders(state: OrchestratorState, record: CertificateRecord): void {
  const { issued, usage } = record;
  if (!issued) return;
  issued.holders = [...issued.holders, ...newHoldersOf(state, record)];
  if (!usage.paths) return;
  const holders = new Map<string, DistantHolder>(
    issued.distantHolders?.map((one) => [one.path, one]),
  );
  for (const opener of usage.paths)
    for (let path = opener; path.includes('/'); path = regionOfSite(path))
      if (!holders.has(path)) holders.set(path, { path, endedKey: findEndedKey(state, path) });
  issued.distantHolders = [...holders.values()];
}

function useHost(
  state: OrchestratorState,
  { host, namespace, usage }: Extract<HostStep, { do: 'use' }>,
): void {
  const table = state.part(CertificateTable);
  const known = table.records.get(host);
  // Another team has to prove that it controls the host, and gets its own key.
  if (known && known.namespace !== namespace) retire(state, known);
  let record: CertificateRecord =
    known?.namespace === namespace
      ? known
      : { host, namespace, usage, isAdmitted: false, attempts: 0 };
  table.put(record);
  if (!record.isAdmitted && hasCapacity(state, namespace)) {
    record = { ...record, isAdmitted: true };
    table.put(record);
  }
  // The new way to reach the host may work.
  if (record.problem?.kind === 'validation' && record.usage.http !== usage.http)
    record.wait = undefined;
  record.usage = usage;
  record.unusedSinceMs = undefined;
  addHolders(state, record);
}

/** Whether another host of the namespace can be admitted. */
export function hasCapacity(
  state: OrchestratorState,
  namespace: string,
  admitted = state.part(CertificateTable).admitted,
): boolean {
  return (
    admitted.total < certificateLimits.certificateHosts &&
    admitted.of(namespace) < issuerOf(state).hostsPerNamespace
  );
}

function usageOf({ places, services }: AutomaticHost): HostUsage {
  const children = places.flatMap(({ at }) => at.split('/')[0] || []);
  const paths = [...new Set(places.flatMap(({ at }) => at || []))].sort();
  const withHttp = places.filter(({ httpPort }) => httpPort !== null);
  const below = withHttp.length > 0 ? 'below' : 'nowhere';
  return {
    services,
    isOpenHere: places.some(({ at }) => at === ''),
    children: [...new Set(children)].sort(),
    ...(paths.some((path) => path.includes('/')) && { paths }),
    http: withHttp.some(({ at }) => at === '') ? 'here' : below,
  };
}

function isServed(state: OrchestratorState, record: CertificateRecord): boolean {
  const { issued, unusedSinceMs, usage } = record;
  if (unusedSinceMs !== undefined) return false;
  const ended = issued?.distantHolders?.filter((holder) => hasEnded(state, holder)) ?? [];
  const isMember = (path: string) =>
    holderNamed(state, splitSitePath(path)[0]) &&
    !ended.some((holder) => `${path}/`.startsWith(`${holder.path}/`));
  return usage.isOpenHere || (usage.paths ?? usage.children).some(isMember);
}
