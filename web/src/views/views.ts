/** All views, by the first word of their address, in the order of the navigation. */
import { computed } from '@preact/signals';
import type { ComponentType } from 'preact';
import type { Permission } from '../../../src/core/access/permissions.ts';
import type { IconName } from '../layout/icons.tsx';
import { sites } from '../state/places.ts';
import { route } from '../state/router.ts';
import { may } from '../state/user.ts';
import { lazyPage } from './lazy-page.tsx';
import { SiteList } from './sites/site-list.tsx';

interface DashboardView {
  readonly title: string;
  /** A view without an icon does not appear in the navigation. */
  readonly icon?: IconName;
  /** Listed apart from the everyday views, at the end of the navigation. */
  readonly isAdvanced?: boolean;
  /** The list page, shown at `#/VIEW`. */
  readonly List: ComponentType;
  /** The detail page, shown at `#/VIEW/NAME`. */
  readonly Detail?: ComponentType<{ readonly name: string }>;
}

export const VIEWS: ReadonlyMap<string, DashboardView> = new Map<string, DashboardView>([
  [
    'sites',
    { title: 'Sites', icon: 'sites', List: SiteList, Detail: lazyPage((pages) => pages.SitePage) },
  ],
  ['overview', { title: 'Overview', icon: 'overview', List: lazyPage((pages) => pages.Overview) }],
  [
    'applications',
    {
      title: 'Applications',
      icon: 'applications',
      List: lazyPage((pages) => pages.ApplicationList),
      Detail: lazyPage((pages) => pages.ApplicationPage),
    },
  ],
  [
    'services',
    {
      title: 'Services',
      icon: 'services',
      List: lazyPage((pages) => pages.ServiceList),
      Detail: lazyPage((pages) => pages.ServicePage),
    },
  ],
  [
    'rollouts',
    {
      title: 'Rollouts',
      icon: 'rollouts',
      List: lazyPage((pages) => pages.RolloutList),
      Detail: lazyPage((pages) => pages.RolloutPage),
    },
  ],
  [
    'instances',
    {
      title: 'Instances',
      List: lazyPage((pages) => pages.InstancesView),
      Detail: lazyPage((pages) => pages.InstancePage),
    },
  ],
  [
    'volumes',
    {
      title: 'Volumes',
      icon: 'volumes',
      List: lazyPage((pages) => pages.VolumeList),
      Detail: lazyPage((pages) => pages.VolumePage),
    },
  ],
  [
    'nodes',
    {
      title: 'Nodes',
      icon: 'nodes',
      List: lazyPage((pages) => pages.NodesView),
      Detail: lazyPage((pages) => pages.NodePage),
    },
  ],
  [
    'tasks',
    {
      title: 'Tasks',
      icon: 'tasks',
      List: lazyPage((pages) => pages.TaskList),
      Detail: lazyPage((pages) => pages.TaskPage),
    },
  ],
  [
    'runs',
    {
      title: 'Runs',
      List: lazyPage((pages) => pages.TaskList),
      Detail: lazyPage((pages) => pages.RunPage),
    },
  ],
  ['events', { title: 'Events', icon: 'events', List: lazyPage((pages) => pages.EventList) }],
  [
    'images',
    {
      title: 'Images',
      icon: 'images',
      isAdvanced: true,
      List: lazyPage((pages) => pages.ImageList),
    },
  ],
  [
    'micro-clouds',
    {
      title: 'Micro clouds',
      icon: 'clouds',
      isAdvanced: true,
      List: lazyPage((pages) => pages.TopologyList),
      Detail: lazyPage((pages) => pages.TopologyPage),
    },
  ],
  [
    'decisions',
    {
      title: 'Decisions',
      icon: 'decisions',
      isAdvanced: true,
      List: lazyPage((pages) => pages.DecisionList),
      Detail: lazyPage((pages) => pages.DecisionPage),
    },
  ],
  [
    'traces',
    {
      title: 'Traces',
      icon: 'traces',
      isAdvanced: true,
      List: lazyPage((pages) => pages.TraceList),
      Detail: lazyPage((pages) => pages.TracePage),
    },
  ],
]);

/** The view that the page shows. The first page is Sites, or the overview if there are no sites. */
export const shownView = computed(
  () => route.value.view || (sites.value.length > 0 ? 'sites' : 'overview'),
);

/**
 * The permissions for each view, of which the user needs at least one. Views that are not listed
 * show whatever the user may see.
 */
const NEEDS: ReadonlyMap<string, readonly Permission[]> = new Map([
  ['sites', ['nodes.read']],
  ['nodes', ['nodes.read']],
  ['applications', ['services.read']],
  ['services', ['services.read']],
  ['rollouts', ['services.read']],
  ['instances', ['services.read']],
  ['volumes', ['services.read']],
  ['images', ['services.read']],
  ['tasks', ['tasks.read']],
  ['runs', ['tasks.read']],
  ['micro-clouds', ['topologies.read', 'nodes.read']],
  ['decisions', ['services.read']],
]);

export function mayOpen(view: string): boolean {
  return NEEDS.get(view)?.some((permission) => may(permission)) ?? true;
}
