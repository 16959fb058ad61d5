/**
 * Keeps one record for each host with `tls: auto`.
 *
 *  - certificates/hosts-per-namespace: A host counts against its namespace until its certificate
 *    is forgotten, so replacing hosts does not get a team more certificates.
 */
import type { ClockHistory } from '../../../core/base/clock-history.ts';
import { isEqual } from '../../../core/base/equal.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { AutomaticHost } from '../../../services/connections/core/declared-ports.ts';
import { certificateLimits } from './limits.ts';
import { DAY_MS, holderNamed, isExposed } from './renewal.ts';
import {
  type CertificateRecord,
  CertificateTable,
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
  const hasCapacity = capacityOf(state);
  for (const one of hosts) {
    const { host, namespace } = one;
    const usage = usageOf(one);
    const record = records.get(host);
    const isCurrent =
      record?.namespace === namespace &&
      record.unusedSinceMs === undefined &&
      isEqual(record.usage, usage) &&
      (record.isAdmitted || !hasCapacity(namespace)) &&
      newHoldersOf(state, record).length === 0;
    if (!isCurrent) steps.push({ do: 'use', host, namespace, usage });
  }
  if (retired.some(({ notAfterMs }) => notAfterMs < nowMs))
    steps.push({ do: 'prune', beforeMs: nowMs });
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
    table.records.delete(step.host);
  }
}

/** Takes the host's certificate out of use. It stays revocable, because copies may exist. */
export function retire(state: OrchestratorState, record: CertificateRecord): void {
  if (!record.issued) return;
  const table = state.part(CertificateTable);
  const { challenge: _, notBeforeMs: __, sealed: ___, ...revocable } = record.issued;
  const retired = { ...revocable, service: record.usage.services[0] ?? '', attempts: 0 };
  table.retired = [...table.retired, retired].slice(-certificateLimits.retiredCertificates);
  record.issued = undefined;
}

/** The children that get the host's current key, and are not recorded yet. */
export function newHoldersOf(
  state: OrchestratorState,
  { issued, usage }: CertificateRecord,
): KeyHolder[] {
  if (!issued) return [];
  return usage.children
    .flatMap((name) => holderNamed(state, name) ?? [])
    .filter((holder) => !issued.holders.some((known) => isEqual(known, holder)));
}

function useHost(
  state: OrchestratorState,
  { host, namespace, usage }: Extract<HostStep, { do: 'use' }>,
): void {
  const { records } = state.part(CertificateTable);
  const known = records.get(host);
  // Another team has to prove that it controls the host, and gets its own key.
  if (known && known.namespace !== namespace) retire(state, known);
  const record: CertificateRecord =
    known?.namespace === namespace
      ? known
      : { host, namespace, usage, isAdmitted: false, attempts: 0 };
  records.set(host, record);
  record.isAdmitted ||= capacityOf(state)(namespace);
  // The new way to reach the host may work.
  if (record.problem?.kind === 'validation' && record.usage.http !== usage.http)
    record.wait = undefined;
  record.usage = usage;
  record.unusedSinceMs = undefined;
  if (record.issued)
    record.issued.holders = [...record.issued.holders, ...newHoldersOf(state, record)];
}

/** Returns a function that tells whether a namespace may have another host. */
function capacityOf(state: OrchestratorState): (namespace: string) => boolean {
  const counts = new Map<string, number>();
  let total = 0;
  for (const { isAdmitted, namespace } of state.part(CertificateTable).records.values()) {
    if (!isAdmitted) continue;
    counts.set(namespace, (counts.get(namespace) ?? 0) + 1);
    total += 1;
  }
  const { hostsPerNamespace } = issuerOf(state);
  return (namespace) =>
    total < certificateLimits.certificateHosts && (counts.get(namespace) ?? 0) < hostsPerNamespace;
}

function usageOf({ places, services }: AutomaticHost): HostUsage {
  const children = places.flatMap(({ at }) => at.split('/')[0] || []);
  const withHttp = places.filter(({ httpPort }) => httpPort !== null);
  const below = withHttp.length > 0 ? 'below' : 'nowhere';
  return {
    services,
    isOpenHere: places.some(({ at }) => at === ''),
    children: [...new Set(children)].sort(),
    http: withHttp.some(({ at }) => at === '') ? 'here' : below,
  };
}

function isServed(state: OrchestratorState, { unusedSinceMs, usage }: CertificateRecord): boolean {
  if (unusedSinceMs !== undefined) return false;
  return usage.isOpenHere || usage.children.some((name) => holderNamed(state, name));
}
