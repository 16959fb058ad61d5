/** Refuses an application whose host port is taken on every node that it could run on. */
import { namespaceOf } from '../../../core/base/namespaces.ts';
import type { ApplyApplication } from '../../../core/model/application-requests.ts';
import type { Summary } from '../../../core/model/messages/summary.ts';
import type { RequestRefusal } from '../../../core/model/requests.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { readPatch, withPatch } from '../../../core/model/spec/site-table-schema.ts';
import type { ChildView } from '../../../core/model/views/views.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { pathOfChild, specForPlacement } from '../../values/core/child-specs.ts';
import { patchesByPath } from '../../values/core/site-patches.ts';
import { isServiceMember } from './member-requests.ts';
import { currentSpecOf } from './members.ts';

/**
 * Returns null whenever a node might be free, for example at a site with several nodes. The
 * placement then explains why an instance waits.
 */
export function refuseHeldPorts(
  state: OrchestratorState,
  { members, name: application }: ApplyApplication,
  listChildren: () => readonly ChildView[],
): RequestRefusal | null {
  for (const { name, spec } of members.filter(isServiceMember)) {
    const current = state.services.get(name);
    // A port that the service already has must not block its other changes.
    const known = current && !current.deleting ? portsOf(currentSpecOf(current)) : [];
    const ports = spec.replicas === 0 ? [] : portsOf(spec).filter((one) => !known.includes(one));
    if (ports.length === 0) continue;
    const patches = patchesByPath(spec.sitePatches);
    const patchAt = ({ name: child }: ChildView) =>
      readPatch(patches.get(pathOfChild(state, child)) ?? patches.get('') ?? '{}');
    const children = listChildren().filter(
      (child) => mayRunOn(child, spec) && !(isOneNode(child) && patchAt(child).isExcluded),
    );
    if (!children.every(isOneNode)) continue;
    for (const port of ports) {
      // The values of a site may give the service other ports there.
      const holders = children.map((child) =>
        portsOf(withPatch(spec, patchAt(child))).includes(port)
          ? findHolder(state, child.name, port, application)
          : undefined,
      );
      const [holder] = holders;
      if (holder === undefined || holders.includes(undefined)) continue;
      const isVisible =
        namespaceOf(holder) === namespaceOf(name) && state.services.get(holder)?.owner === 'user';
      const user = isVisible ? `service ${holder}` : 'another service';
      const others = children.length > 1 ? ', and it is taken on all other possible nodes' : '';
      const what = `${name} needs host port ${port}, which ${user} holds on ${children[0]?.name}${others}`;
      return { code: 'conflict', what, details: [] };
    }
  }
  return null;
}

function portsOf({ application, ports }: ServiceSpec): string[] {
  if (application?.isAbsent) return [];
  return ports.flatMap(({ hostPort, protocol }) => (hostPort ? `${hostPort}/${protocol}` : []));
}

function mayRunOn({ kind, name, state, summary }: ChildView, spec: ServiceSpec): boolean {
  const { labels, node } = spec.placement;
  if (state === 'free') return false;
  if (kind === 'node' && node !== undefined && node !== name) return false;
  if (!summary || countNodes(summary) !== 1) return true;
  const groups = [...summary.groups, ...(summary.unavailable?.groups ?? [])];
  return groups.every((group) =>
    Object.entries(labels).every(([key, value]) => group.labels[key] === value),
  );
}

function isOneNode({ kind, summary }: ChildView): boolean {
  return kind === 'node' || (summary !== null && countNodes(summary) === 1);
}

function countNodes({ nodes, unavailable }: Summary): number {
  if (unavailable && !unavailable.namesComplete) return Number.POSITIVE_INFINITY;
  return nodes + (unavailable?.nodeNames.length ?? 0);
}

/** Returns the key of a service outside the application that will keep the port on the child. */
function findHolder(state: OrchestratorState, child: string, port: string, application: string) {
  return state.instancesOn(child).find(({ leaving, service: key }) => {
    const service = state.services.get(key);
    if (!service || leaving !== null || service.deleting) return false;
    const spec = specForPlacement(currentSpecOf(service), pathOfChild(state, child));
    return service.application !== application && portsOf(spec).includes(port);
  })?.service;
}
