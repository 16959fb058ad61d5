/**
 * Keeps the backup policy apart from the versions of a program, and passes it down (ADR 0031).
 *
 *  - backups/policy-outlives-versions: Only a declaration changes the backup policy. A rollback, a
 *    pin or a held wave changes neither the policy nor the sites that get it.
 */
import { isEqual } from '../../core/base/equal.ts';
import type { BackupOrder, BackupOrders } from '../../core/model/messages/backup-orders.ts';
import type { ServiceRequest } from '../../core/model/requests.ts';
import { joinSitePath, regionOfSite, splitSitePath } from '../../core/model/sites/site-path.ts';
import { readPatch, withPatch } from '../../core/model/spec/site-table-schema.ts';
import { hasState, keepsImageVolumes } from '../../core/model/spec/volume.ts';
import type { Changes } from '../../core/orchestrator/state/changes.ts';
import type { InstanceRecord, ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { reviseAssignment } from '../../services/reconcile/core/services.ts';
import { declaredSite } from '../../services/sites/core/declared-sites.ts';
import { specForChild } from '../../services/values/core/child-specs.ts';
import { patchesByPath } from '../../services/values/core/site-patches.ts';
import { readBackupOrder } from './backup-settings.ts';
import { ownerOfService } from './volumes.ts';

type DeclaredMember = Pick<ServiceRequest, 'name' | 'spec'>;

/** Most patches of a per-site project change only variables. */
const AFFECTS_BACKUPS = /"(?:backup|mounts|volumes)":/;

/** The orders that the services of an application declare for each site. */
export function readDeclaration(members: readonly DeclaredMember[]): BackupOrders {
  const patches = members.map(({ spec }) => patchesByPath(spec.sitePatches));
  const mayDiffer = members.some(({ spec }) =>
    spec.sitePatches?.some(({ patch }) => AFFECTS_BACKUPS.test(patch)),
  );
  const orderFor = (path: string) =>
    readBackupOrder(
      members.map(({ name: owner, spec }, at) => {
        const patch = mayDiffer && patches[at]?.get(path);
        return { owner, spec: patch ? withPatch(spec, readPatch(patch)) : spec };
      }),
    );
  return groupOrders(mayDiffer ? patches.flatMap((one) => [...one.keys()]) : [], orderFor);
}

/** Lists only the sites whose order differs from that above them. Empty if all have the default. */
function groupOrders(paths: readonly string[], orderFor: (path: string) => BackupOrder) {
  const groups = new Map<string, BackupOrders[number]>();
  const texts = new Map<string, string>();
  for (const path of [...new Set(['', ...paths])].sort()) {
    const order = orderFor(path);
    const text = JSON.stringify(Object.entries(order).sort());
    // A budget belongs to one link, so a site does not get that of its region.
    if (text === (findNearest(texts, path) ?? '[]') && !order.monthlyBudget) continue;
    texts.set(path, text);
    if (!groups.get(text)?.sites.push(path)) groups.set(text, { sites: [path], order });
  }
  return [...groups.values()];
}

function findNearest<Value>(byPath: ReadonlyMap<string, Value>, path: string): Value | undefined {
  return byPath.get(path) ?? (path === '' ? undefined : findNearest(byPath, regionOfSite(path)));
}

/** Stores the policy of services that were declared together, and sends it to their instances. */
export function declareBackups(
  state: OrchestratorState,
  services: readonly ServiceRecord[],
  orders: BackupOrders,
  changes: Changes,
): void {
  for (const service of services) {
    if (isEqual(service.backup, orders)) continue;
    changeBackupOrders(state, state.instancesOf(service.key), changes, () => {
      service.backup = orders;
    });
  }
}

/** Makes a change, and resends the assignments of these instances whose orders differ then. */
export function changeBackupOrders<Outcome>(
  state: OrchestratorState,
  instances: readonly InstanceRecord[],
  changes: Changes,
  change: () => Outcome,
): Outcome {
  const before = instances.map((instance) => backupOrdersFor(state, instance));
  const outcome = change();
  for (const [at, instance] of instances.entries())
    if (state.instances.has(instance.id) && !isEqual(before[at], backupOrdersFor(state, instance)))
      reviseAssignment(state, instance, changes);
  return outcome;
}

interface IndexedOrders {
  readonly byPath: ReadonlyMap<string, BackupOrder>;
  /** The listed paths, relative to each child. */
  readonly byChild: ReadonlyMap<string, readonly string[]>;
}

/** Each assignment looks its site up, and a per-site project may list thousands. */
const indexes = new WeakMap<BackupOrders, IndexedOrders>();

/** A record without `backup` has the policy of its current version. */
function ordersOf(service: ServiceRecord): IndexedOrders {
  const spec = service.specs.get(service.generation);
  const orders =
    service.backup ?? readDeclaration(spec ? [{ name: ownerOfService(service), spec }] : []);
  const known = indexes.get(orders);
  if (known) return known;
  const byPath = new Map(orders.flatMap(({ order, sites }) => sites.map((one) => [one, order])));
  const byChild = new Map<string, string[]>();
  for (const [child, below] of [...byPath.keys()].map(splitSitePath))
    if (!byChild.get(child)?.push(below)) byChild.set(child, [below]);
  indexes.set(orders, { byPath, byChild });
  return { byPath, byChild };
}

/** The declared order of a service at a site. The empty path stands for the own nodes. */
export function backupOrderAt(service: ServiceRecord, site: string): BackupOrder {
  return findNearest(ordersOf(service).byPath, site) ?? {};
}

/** The orders for the instance's assignment. Undefined if its spec alone means the same. */
export function backupOrdersFor(
  state: OrchestratorState,
  instance: InstanceRecord,
): BackupOrders | undefined {
  const service = state.services.get(instance.service);
  const spec = state.specOf(instance);
  const child = state.children.get(instance.child ?? '')?.record;
  if (!service || !child || !(hasState(spec) || keepsImageVolumes(spec) || spec.application))
    return undefined;
  const { byChild, byPath } = ordersOf(service);
  const top = child.kind === 'cluster' ? child.name : '';
  const below = top && [
    ...(byChild.get(top) ?? []),
    ...state.sitesAt(top).map(({ name }) => splitSitePath(name)[1]),
  ];
  let lostCopies = 0;
  for (const { lostCopyAtMs = 0 } of state.volumes.recordsAt(child.name))
    lostCopies += lostCopyAtMs;
  const orders = groupOrders(below || [], (path) => {
    const site = joinSitePath(top, path);
    const { monthlyBudget: _, ...order } = findNearest(byPath, site) ?? {};
    const timeZone = order.timeZone ?? findTimeZone(state, site);
    const monthlyBudget =
      declaredSite(state, site)?.spec.monthlyBudget ?? byPath.get(site)?.monthlyBudget;
    return {
      ...order,
      ...(timeZone && { timeZone }),
      ...(monthlyBudget && { monthlyBudget }),
      ...(lostCopies > 0 && { lostCopies: lostCopies + (order.lostCopies ?? 0) }),
    };
  });
  // A cluster never reads the policy from the spec. A node does, unless it gets orders.
  if (orders.length > 0 || top) return orders.length > 0 ? orders : undefined;
  const own = readBackupOrder([{ owner: service.service, spec: specForChild(spec, '') }]);
  return isEqual(own, {}) ? undefined : orders;
}

export function findTimeZone(state: OrchestratorState, site: string): string | undefined {
  if (site === '') return undefined;
  return declaredSite(state, site)?.spec.timeZone ?? findTimeZone(state, regionOfSite(site));
}
