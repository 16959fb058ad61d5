/**
 * Compares the root with the boxes.
 *
 *  - shops/accurate-root-view: Once the links are back, what the root shows matches the programs
 *    that really run.
 */

import { must } from '../../core/base/assert.ts';
import type { ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../core/orchestrator/views/views.ts';
import { volumeViews } from '../../data/core/volume-requests.ts';
import { TaskQueue } from '../../features/tasks/core/task-queue.ts';
import { serviceView } from '../../services/reconcile/core/service-views.ts';
import { siteView } from '../../services/sites/core/site-views.ts';
import { memberOf } from './shop-application.ts';
import { SERVICES } from './shop-services.ts';
import type { ShopWorld } from './shop-world.ts';
import type { Site } from './site.ts';
import { isForShop, sitesOf } from './uptime.ts';

/** Empty if all services run at all of their sites, and the root shows exactly that. */
export function findDifferences(world: ShopWorld): readonly string[] {
  const root = world.viewOf(world.root);
  if (!root) return ['the root is down'];
  const { services } = root.state;
  const tasks = root.state.part(TaskQueue);
  const hosts = world.boxes.map(({ host }) => host);
  const volumes = volumeViews(root.state);
  return [
    ...world.sites.flatMap(({ leader, members, name }) =>
      members
        .filter((box) => !leader?.orchestrator?.core.hasSession(box.name))
        .map((box) => `${box.name} is not connected to ${name}`),
    ),
    ...SERVICES.flatMap((name) => (services.has(name) ? [] : `the root lacks ${name}`)),
    ...[...services.values()]
      .filter(({ key }) => !memberOf(key))
      .flatMap((service) => compareService(world, root, service)),
    ...world.sites.flatMap((site) => compareSite(world, root, site)),
    ...hosts
      .flatMap((host) => host.programs())
      .filter(({ assignment }) => !services.has(assignment.service))
      .map(({ assignment, box }) => `${box.name} runs ${assignment.id}, which the root lacks`),
    ...world.sites
      .filter((site) => !volumes.some((one) => one.name === 'db/data' && one.child === site.name))
      .map(({ name }) => `the root lacks the volume of ${name}`),
    ...[...tasks.runs.values()].flatMap(({ endedAtMs, id }) =>
      endedAtMs === undefined ? `run ${id} has not ended` : [],
    ),
    ...hosts.flatMap(({ name, tasks }) => tasks.running().map((id) => `${name} still runs ${id}`)),
  ].map((difference) => `shops/accurate-root-view: ${difference}`);
}

/** Compares the site's row in `tendril get sites` with its boxes. */
function compareSite(world: ShopWorld, root: ViewContext, site: Site): string[] {
  const { counts, health, reason, services, state } = must(siteView(site.name, root), 'a Site');
  const shown = services
    .filter(({ name, ready }) => ready > 0 || !memberOf(name))
    .map(({ name, ready }) => `${ready} ${name}`)
    .sort();
  const real = [...root.state.services.keys()]
    .filter((name) => sitesOf(world, name).includes(site))
    .flatMap((name) => {
      const member = memberOf(name);
      if (!member) return `${world.programsAt(site, name).length} ${name}`;
      return world.application.programsOf(site, member).map(() => `1 ${name}`);
    })
    .sort();
  const isIdle = health === 'idle' && real.length === 0;
  const isHealthy = health === 'healthy' || isIdle || reason.includes('rolled back');
  const hasAllNodes = counts.onlineNodes === site.members.length;
  if (state === 'online' && isHealthy && hasAllNodes && shown.join() === real.join()) return [];
  return [
    `${site.name} runs [${real}], and is listed as ${state} and ${health} with ${counts.onlineNodes} nodes and [${shown}] ${reason}`,
  ];
}

function compareService(world: ShopWorld, root: ViewContext, service: ServiceRecord): string[] {
  const { name, phase, reason, running, spec, wanted } = serviceView(service, root);
  const sites = sitesOf(world, name);
  // A site keeps an earlier version if the current one crashes there, but has worked elsewhere.
  const behind = sites.find((site) => site.name === spec.env.CRASHES_AT);
  const differences = world.sites.flatMap((site) => {
    const count = spec.replicas === 'per-node' ? site.members.filter(isForShop).length : 1;
    const shown = Array(sites.includes(site) ? count : 0).fill(spec.env.VERSION);
    const real = world.programsAt(site, name).map(({ assignment, isCrashing }) => {
      if (isCrashing) return 'crashing';
      return (site === behind ? spec : assignment.spec).env.VERSION;
    });
    return real.join() === shown.join()
      ? []
      : `${site.name} runs the versions [${real}] of ${name}, and the root wants [${shown}]`;
  });
  const isShown = behind ? reason.includes(`${behind.name} rolled back`) : phase === 'RUNNING';
  if (!isShown || running !== sites.length || wanted !== sites.length)
    differences.push(`the root shows ${name} as ${phase} ${running}/${wanted} ${reason}`);
  return differences;
}
