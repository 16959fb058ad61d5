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

/** The views of an operator's normal day come first, and have no heading. */
type MenuGroup = '' | 'Inspect' | 'Manage' | 'Advanced';

interface DashboardView {
  readonly title: string;
  /** Absent if the view does not appear in the navigation. */
  readonly menu?: { readonly group: MenuGroup; readonly icon: IconName };
  /** The user needs one of these. By default, the view shows whatever the user may see. */
  readonly needs?: readonly Permission[];
  /** The list page, shown at `#/VIEW`. */
  readonly List: ComponentType;
  /** The detail page, shown at `#/VIEW/NAME`. */
  readonly Detail?: ComponentType<{ readonly name: string }>;
}

const BY_ADDRESS: Readonly<Record<string, DashboardView>> = {
  sites: {
    title: 'Sites',
    menu: { group: '', icon: 'sites' },
    needs: ['nodes.read'],
    List: SiteList,
    Detail: lazyPage((pages) => pages.SitePage),
  },
  applications: {
    title: 'Applications',
    menu: { group: '', icon: 'applications' },
    needs: ['services.read'],
    List: lazyPage((pages) => pages.ApplicationList),
    Detail: lazyPage((pages) => pages.ApplicationPage),
  },
  rollouts: {
    title: 'Rollouts',
    menu: { group: '', icon: 'rollouts' },
    needs: ['services.read'],
    List: lazyPage((pages) => pages.RolloutList),
    Detail: lazyPage((pages) => pages.RolloutPage),
  },
  alerts: {
    title: 'Alerts',
    menu: { group: '', icon: 'alerts' },
    List: lazyPage((pages) => pages.AlertList),
  },
  overview: {
    title: 'Overview',
    menu: { group: 'Inspect', icon: 'overview' },
    List: lazyPage((pages) => pages.Overview),
  },
  services: {
    title: 'Services',
    menu: { group: 'Inspect', icon: 'services' },
    needs: ['services.read'],
    List: lazyPage((pages) => pages.ServiceList),
    Detail: lazyPage((pages) => pages.ServicePage),
  },
  nodes: {
    title: 'Nodes',
    menu: { group: 'Inspect', icon: 'nodes' },
    needs: ['nodes.read'],
    List: lazyPage((pages) => pages.NodesView),
    Detail: lazyPage((pages) => pages.NodePage),
  },
  volumes: {
    title: 'Volumes',
    menu: { group: 'Inspect', icon: 'volumes' },
    needs: ['services.read'],
    List: lazyPage((pages) => pages.VolumeList),
    Detail: lazyPage((pages) => pages.DataPage),
  },
  tasks: {
    title: 'Tasks',
    menu: { group: 'Inspect', icon: 'tasks' },
    needs: ['tasks.read'],
    List: lazyPage((pages) => pages.TaskList),
    Detail: lazyPage((pages) => pages.TaskPage),
  },
  events: {
    title: 'Events',
    menu: { group: 'Inspect', icon: 'events' },
    List: lazyPage((pages) => pages.EventList),
  },
  settings: {
    title: 'Site settings',
    menu: { group: 'Manage', icon: 'sites' },
    needs: ['configs.read', 'system.write'],
    List: lazyPage((pages) => pages.SettingsPage),
  },
  configs: {
    title: 'Configs',
    menu: { group: 'Manage', icon: 'configs' },
    needs: ['configs.read'],
    List: lazyPage((pages) => pages.ConfigList),
  },
  secrets: {
    title: 'Secrets',
    menu: { group: 'Manage', icon: 'secrets' },
    needs: ['secrets.read'],
    List: lazyPage((pages) => pages.SecretList),
  },
  images: {
    title: 'Images',
    menu: { group: 'Manage', icon: 'images' },
    needs: ['services.read'],
    List: lazyPage((pages) => pages.ImageList),
  },
  users: {
    title: 'Users',
    menu: { group: 'Manage', icon: 'users' },
    needs: ['users.read'],
    List: lazyPage((pages) => pages.UserList),
  },
  tokens: {
    title: 'Tokens',
    menu: { group: 'Manage', icon: 'tokens' },
    List: lazyPage((pages) => pages.TokenList),
  },
  audit: {
    title: 'Audit trail',
    menu: { group: 'Manage', icon: 'audit' },
    needs: ['audit.read'],
    List: lazyPage((pages) => pages.AuditTrailPage),
  },
  'micro-clouds': {
    title: 'Micro clouds',
    menu: { group: 'Advanced', icon: 'clouds' },
    needs: ['topologies.read', 'nodes.read'],
    List: lazyPage((pages) => pages.TopologyList),
    Detail: lazyPage((pages) => pages.TopologyPage),
  },
  decisions: {
    title: 'Decisions',
    menu: { group: 'Advanced', icon: 'decisions' },
    needs: ['services.read'],
    List: lazyPage((pages) => pages.DecisionList),
    Detail: lazyPage((pages) => pages.DecisionPage),
  },
  traces: {
    title: 'Traces',
    menu: { group: 'Advanced', icon: 'traces' },
    List: lazyPage((pages) => pages.TraceList),
    Detail: lazyPage((pages) => pages.TracePage),
  },
  instances: {
    title: 'Instances',
    needs: ['services.read'],
    List: lazyPage((pages) => pages.InstancesView),
    Detail: lazyPage((pages) => pages.InstancePage),
  },
  replace: {
    title: 'Sites',
    needs: ['nodes.read'],
    List: SiteList,
    Detail: lazyPage((pages) => pages.ReplacePage),
  },
  runs: {
    title: 'Runs',
    needs: ['tasks.read'],
    List: lazyPage((pages) => pages.TaskList),
    Detail: lazyPage((pages) => pages.RunPage),
  },
};

export const VIEWS: ReadonlyMap<string, DashboardView> = new Map(Object.entries(BY_ADDRESS));

/** The view that the page shows. The first page is Sites, or the overview if there are no sites. */
export const shownView = computed(
  () => route.value.view || (sites.value.length > 0 ? 'sites' : 'overview'),
);

export function mayOpen(view: string): boolean {
  return VIEWS.get(view)?.needs?.some((permission) => may(permission)) ?? true;
}

/** The views in the user's navigation. */
export function listMenu() {
  return [...VIEWS].flatMap(([view, { menu, title }]) =>
    menu && mayOpen(view) ? { view, title, ...menu } : [],
  );
}
