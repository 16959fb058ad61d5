/** All views, by the first word of their address, in the order of the navigation. */
import type { ComponentType } from 'preact';
import type { Permission } from '../../../src/core/access/permissions.ts';
import type { IconName } from '../layout/icons.tsx';
import { may } from '../state/user.ts';
import { DecisionList } from './decisions/decision-list.tsx';
import { DecisionPage } from './decisions/decision-page.tsx';
import { EventList } from './events/event-list.tsx';
import { InstancesView } from './instances/instance-list.tsx';
import { InstancePage } from './instances/instance-page.tsx';
import { TopologyList } from './micro-clouds/topology-list.tsx';
import { TopologyPage } from './micro-clouds/topology-page.tsx';
import { NodesView } from './nodes/node-list.tsx';
import { NodePage } from './nodes/node-page.tsx';
import { Overview } from './overview/overview.tsx';
import { ServiceList } from './services/service-list.tsx';
import { ServicePage } from './services/service-page.tsx';
import { RunPage } from './tasks/run-page.tsx';
import { TaskList, TaskPage } from './tasks/task-list.tsx';

interface DashboardView {
  readonly title: string;
  /** A view without an icon does not appear in the navigation. */
  readonly icon?: IconName;
  /** The list page, shown at `#/VIEW`. */
  readonly List: ComponentType;
  /** The detail page, shown at `#/VIEW/NAME`. */
  readonly Detail?: ComponentType<{ readonly name: string }>;
}

export const VIEWS: ReadonlyMap<string, DashboardView> = new Map<string, DashboardView>([
  ['', { title: 'Overview', icon: 'overview', List: Overview }],
  ['nodes', { title: 'Nodes', icon: 'nodes', List: NodesView, Detail: NodePage }],
  ['services', { title: 'Services', icon: 'services', List: ServiceList, Detail: ServicePage }],
  ['instances', { title: 'Instances', List: InstancesView, Detail: InstancePage }],
  ['tasks', { title: 'Tasks', icon: 'tasks', List: TaskList, Detail: TaskPage }],
  ['runs', { title: 'Runs', List: TaskList, Detail: RunPage }],
  [
    'micro-clouds',
    { title: 'Micro clouds', icon: 'clouds', List: TopologyList, Detail: TopologyPage },
  ],
  [
    'decisions',
    { title: 'Decisions', icon: 'decisions', List: DecisionList, Detail: DecisionPage },
  ],
  ['events', { title: 'Events', icon: 'events', List: EventList }],
]);

/**
 * The permissions for each view, of which the user needs at least one. Views that are not listed
 * show whatever the user may see.
 */
const NEEDS: ReadonlyMap<string, readonly Permission[]> = new Map([
  ['nodes', ['nodes.read']],
  ['services', ['services.read']],
  ['instances', ['services.read']],
  ['tasks', ['tasks.read']],
  ['runs', ['tasks.read']],
  ['micro-clouds', ['topologies.read', 'nodes.read']],
  ['decisions', ['services.read']],
]);

export function mayOpen(view: string): boolean {
  return NEEDS.get(view)?.some((permission) => may(permission)) ?? true;
}
