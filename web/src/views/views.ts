/** All views, by the first word of their address, in the order of the navigation. */
import type { ComponentType } from 'preact';
import type { IconName } from '../layout/icons.tsx';
import { EventList } from './events/event-list.tsx';
import { InstancesView } from './instances/instance-list.tsx';
import { InstancePage } from './instances/instance-page.tsx';
import { NodesView } from './nodes/node-list.tsx';
import { NodePage } from './nodes/node-page.tsx';
import { Overview } from './overview/overview.tsx';

interface DashboardView {
  readonly title: string;
  /** Without it, the view is not in the navigation. */
  readonly icon?: IconName;
  /** At `#/VIEW`. */
  readonly List: ComponentType;
  /** At `#/VIEW/NAME`. */
  readonly Detail?: ComponentType<{ readonly name: string }>;
}

export const VIEWS: ReadonlyMap<string, DashboardView> = new Map<string, DashboardView>([
  ['', { title: 'Overview', icon: 'overview', List: Overview }],
  ['nodes', { title: 'Nodes', icon: 'nodes', List: NodesView, Detail: NodePage }],
  ['instances', { title: 'Instances', List: InstancesView, Detail: InstancePage }],
  ['events', { title: 'Events', icon: 'events', List: EventList }],
]);
