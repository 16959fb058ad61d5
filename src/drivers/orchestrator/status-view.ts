/** Summarises an orchestrator, its children and its services, for `tendril status`. */
import { isConnected } from '../../core/model/child-state.ts';
import type { GroupView } from '../../core/model/views/replicas.ts';
import type { ChildView, ServiceView, StatusView } from '../../core/model/views/views.ts';
import type { OrchestratorDriver } from './orchestrator-driver.ts';

export interface StatusViewComponents {
  readonly driver: OrchestratorDriver;
  /** Null for a root. */
  readonly parentUrl: () => string | null;
  /** Null if the orchestrator does not know its replicas. */
  readonly group: (() => GroupView) | null;
}

export function statusView(
  components: StatusViewComponents,
  { software, startedAtMs }: Pick<StatusView, 'software' | 'startedAtMs'>,
  children: readonly ChildView[],
  services: readonly ServiceView[],
): StatusView {
  const { driver } = components;
  const { state } = driver.core;
  const ofKind = (kind: ChildView['kind']) => {
    const all = children.filter((child) => child.kind === kind);
    return {
      known: all.length,
      connected: all.filter((child) => child.lastHeardMs !== null && isConnected(child)).length,
    };
  };
  const wanted = services.reduce((sum, service) => sum + service.wanted, 0);
  const running = services.reduce((sum, service) => sum + service.running, 0);
  const parentUrl = components.parentUrl();
  return {
    name: state.name,
    level: parentUrl === null ? 'root' : 'cluster',
    epoch: state.epoch,
    software,
    startedAtMs,
    parent:
      parentUrl === null
        ? null
        : {
            url: parentUrl,
            connected: driver.parentConnected,
            sinceMs: driver.parentSinceMs,
            problem: driver.parentProblem,
          },
    nodes: ofKind('node'),
    clusters: ofKind('cluster'),
    services: services.length,
    instances: {
      wanted,
      running,
      waiting: [...state.instances.values()].filter((instance) => instance.child === null).length,
    },
    log: driver.core.logPosition,
    group: components.group?.() ?? null,
  };
}
