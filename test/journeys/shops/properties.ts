/**
 * The four properties of the journey. The evidence is the tills' files, the rows in Postgres and
 * the processes in `/proc`. Tendril's API is only ever compared with it.
 *
 *  1. Every acknowledged sale is in the database of its own shop.
 *  2. A healthy instance stops only for an update or on request (see monitor.ts), and a site never
 *     stays without a service that it could run.
 *  3. Once the links are back, what the root shows matches the processes that really run. While
 *     faults last, it lists the right sites as offline. Each alert has a real cause.
 *  4. A till has the secret and the value of its own shop, and no box holds another shop's.
 */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { must } from '../../../src/core/base/assert.ts';
import type { ActiveAlert, AlertType } from '../../../src/core/model/views/active-alert.ts';
import type {
  InstanceView,
  ServiceView,
  VersionView,
} from '../../../src/core/model/views/views.ts';
import type { SiteView } from '../../../src/services/sites/core/schema.ts';
import { SETTING_PATTERN } from './application.ts';
import type { Journey } from './journey.ts';
import {
  BOXES,
  HQ,
  nameOf,
  SERVICES,
  type ShopName,
  SITES,
  servicesAt,
  sitesOf,
} from './layout.ts';
import { describeProcess } from './monitor.ts';

const run = promisify(execFile);

/** Property 1. Needs the databases of all sites to be running. */
export async function checkSales(journey: Journey): Promise<void> {
  const { timeline } = journey;
  const problems: string[] = [];
  for (const site of SITES) {
    // Read first: the till keeps selling, and commits each sale before it prints the receipt.
    const receipts = readEvidence(journey, site, 'receipts');
    const rows = await timeline.retry(`${site}'s database answers`, () => readSales(journey, site));
    const lost = receipts.filter((sale) => !rows.has(`${site}|${sale}`)).length;
    const foreign = [...rows].filter((row) => !row.startsWith(`${site}|`)).length;
    const mixed = readEvidence(journey, site, 'broker').find((shops) => shops !== site);
    const report = (text: string) => problems.push(text);
    if (lost > 0) report(`${lost} of ${receipts.length} sales of ${site} are not in its database`);
    if (foreign > 0) report(`the database at ${site} has ${foreign} sales of other shops`);
    if (mixed) report(`the till at ${site} used a broker with the sales of ${mixed}`);
  }
  if (problems.length > 0) timeline.reportViolation(`property 1: ${problems.join('; ')}`);
}

/** Property 2: waits until the tills of these sites reach their database and their broker. */
export async function waitForSales(journey: Journey, sites: readonly ShopName[]): Promise<void> {
  const counters = sites.flatMap((site) =>
    (['receipts', 'broker'] as const).map((kind) => {
      const before = readEvidence(journey, site, kind).length;
      return { site, kind, hasGrown: () => readEvidence(journey, site, kind).length > before };
    }),
  );
  await journey.timeline.waitFor('property 2: each site that can sell does', () => [
    ...sites.flatMap((site) =>
      servicesAt(site)
        .filter((service) => journey.monitor.find({ site, service }).length === 0)
        .map((service) => `${site} has no ${service}`),
    ),
    ...counters
      .filter(({ hasGrown }) => !hasGrown())
      .map(({ kind, site }) => `the till at ${site} cannot reach ${SOURCES[kind]}`),
  ]);
}

/** Property 3: waits until each site runs exactly the wanted releases, and the root says so. */
export async function waitForConvergence(journey: Journey): Promise<void> {
  await journey.timeline.waitFor('property 3: the sites and the root converge', async () => {
    const problems = compareWithWanted(journey);
    if (problems.length > 0) return problems;
    const shown = await compareWithRoot(journey);
    journey.monitor.scan();
    return [...shown, ...compareWithWanted(journey)];
  });
}

/**
 * Property 3: waits until the root lists exactly the isolated sites as offline, unless it is down.
 */
export async function waitForOutages({ chain, faults, timeline }: Journey): Promise<void> {
  if ([...faults].some(({ target }) => target === HQ)) return;
  const isolated = [...faults].map(({ isolates }) => isolates);
  await timeline.waitFor('property 3: the root knows which sites are offline', async () => {
    const sites = await chain.tryList<SiteView>('sites');
    return SITES.flatMap((site) => {
      const shown = sites.find(({ name }) => name === site)?.state;
      const actual = isolated.includes(site) ? 'offline' : 'online';
      return shown === actual ? [] : `${site} is ${actual}, but listed as ${shown}`;
    });
  });
}

/** Property 3: waits until the root has raised this alert. */
export function waitForAlert(journey: Journey, type: AlertType, name: string): Promise<void> {
  return journey.timeline.waitFor('property 3: the root raises an alert', async () => {
    const alerts = await journey.chain.tryList<ActiveAlert>('active-alerts');
    return alerts.some((one) => one.type === type && one.name === name)
      ? []
      : [`no ${type} for ${name}`];
  });
}

/**
 * Property 3: no alert lacks a cause. Whether an outage lasts long enough for an alert depends on
 * the speed of the machine, so src/sim/shops/fleet-view.ts checks the timing.
 */
export async function checkAlerts({
  application,
  chain,
  impaired,
  monitor,
  timeline,
}: Journey): Promise<void> {
  const hasCause = ({ name, reason, sites, type }: ActiveAlert): boolean => {
    // A restored root starts with an empty store, and a full disk takes no snapshot.
    if (type === 'DataUnprotected') return /no longer has its copy|disk is full/.test(reason);
    const service = SERVICES.find((one) => nameOf(one, application.format) === name);
    if (type === 'NodeFault' || type === 'NodeWarning')
      return [...impaired].some((site) => name.startsWith(`${site}/`));
    // Most journeys give the root's backups no place.
    if (type === 'OrchestratorBackupFailed') return reason.includes('tendril backup setup');
    // On a slow machine, these wait for each other or for their box long enough for an alert.
    if (name === 'batch' || name === 'urgent') return type === 'ServiceDown';
    if (!service) return type === 'SiteOffline' || type === 'NodeOffline';
    if (application.rolledBack.has(service)) return true;
    const restarted: readonly string[] = SITES.filter(
      (site) => monitor.countStarts(site, service) > 1,
    );
    return type === 'ServiceDown' && sites.every((site) => restarted.includes(site));
  };
  for (const alert of await chain.list<ActiveAlert>('active-alerts'))
    if (!hasCause(alert))
      timeline.reportViolation(`property 3: false alert: ${alert.summary}: ${alert.reason}`);
}

/**
 * Property 4. Searches the data directory and the environments of all processes on each box. A
 * stored secret is sealed, but the shop's value, which is sent together with it, is not.
 */
export async function checkSecrets({ chain, monitor, timeline }: Journey): Promise<void> {
  for (const site of SITES)
    for (const box of BOXES[site]) {
      const machine = must(chain.findBox(box), `the box ${box}`);
      const grep = `grep -rhoasE -D skip --exclude-dir=volumes '${SETTING_PATTERN}'`;
      const search = `${grep} ${machine.dataDirectory} /proc/[0-9]*/environ | sort -u`;
      const found = (await machine.run('sh', '-c', search)).split('\n').slice(0, -1);
      const own = [`key@${site}@`, `vat@${site}@`];
      // The search has to find the settings of the box's own till.
      const isIncomplete = monitor.find({ box, service: 'till' }).length > 0 && found.length < 2;
      if (isIncomplete || found.some((one) => !own.includes(one)))
        timeline.reportViolation(`property 4: ${box} holds [${found}]`);
    }
}

function compareWithWanted({ application, monitor }: Journey): string[] {
  return SITES.flatMap((site) =>
    servicesAt(site).flatMap((service) => {
      const found = monitor.find({ site, service });
      const wanted = application.wanted[service];
      if (found.length === 1 && found[0]?.release === wanted) return [];
      const actual = found.map(describeProcess).join(' and ') || 'none';
      return [`${site} should run ${service} release ${wanted}, but runs ${actual}`];
    }),
  );
}

async function compareWithRoot({ application, chain, monitor }: Journey): Promise<string[]> {
  const { format } = application;
  const problems: string[] = [];
  const compare = (subject: string, shown: readonly string[], actual: readonly string[]) => {
    const [left, right] = [shown.toSorted().join(', '), actual.toSorted().join(', ')];
    if (left !== right) problems.push(`the root shows ${subject} [${left}], not [${right}]`);
  };
  const services = await chain.tryList<ServiceView>('services');
  compare(
    'the services',
    services.map(
      ({ name, phase, reason, running, spec, wanted }) =>
        `${name} ${spec.env.RELEASE} ${phase} ${running}/${wanted}${reason && ` (${reason})`}`,
    ),
    SERVICES.map(
      (name) =>
        `${nameOf(name, format)} ${application.wanted[name]} RUNNING ${sitesOf(name).length}/${sitesOf(name).length}`,
    ),
  );
  if (problems.length > 0) return problems;
  for (const service of SERVICES) {
    const versions = await chain.tryList<VersionView>(
      `services/${nameOf(service, format)}/versions`,
    );
    const outcomes = versions.filter((one) => one.isPresent).map((one) => one.outcome);
    compare(`the current version of ${service} as`, outcomes, ['worked']);
  }
  const sites = await chain.tryList<SiteView>('sites');
  compare(
    'the sites',
    sites.map(
      ({ counts, health, name, state }) => `${name} ${state} ${health} ${counts.onlineNodes}`,
    ),
    SITES.map((site) => `${site} online healthy ${BOXES[site].length}`),
  );
  compare(
    'the services of the sites',
    sites.flatMap((site) =>
      site.services.map(({ name, ready }) => `${site.name} ${name} ${ready}`),
    ),
    SITES.flatMap((site) =>
      servicesAt(site).map((service) => `${site} ${nameOf(service, format)} 1`),
    ),
  );
  for (const site of SITES) {
    const instances = await chain.tryList<InstanceView>(`clusters/${site}/api/instances`);
    compare(
      `at ${site}`,
      instances.map(({ id, node, state }) => `${id} ${state} on ${node}`),
      monitor.find({ site }).map(({ box, instance }) => `${instance} RUNNING on ${box}`),
    );
  }
  return problems;
}

const SOURCES = { receipts: 'its database', broker: 'its broker' } as const;

/** The lines that a site's till, ledger or nightly task has written. */
export function readEvidence(
  { evidence }: Journey,
  site: ShopName,
  kind: keyof typeof SOURCES | 'leases' | 'ledger' | 'logins' | 'nightly' | 'starts',
): string[] {
  const path = join(evidence, `${site}.${kind}`);
  return existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
}

/** Queries Postgres through the socket in its container. Each row is `SHOP|ID`. */
async function readSales({ chain, monitor }: Journey, site: ShopName): Promise<Set<string>> {
  const { box, pid } = must(monitor.find({ site, service: 'db' })[0], `a database at ${site}`);
  const socket = `${chain.findBox(box)?.root}/proc/${pid}/root/var/run/postgresql`;
  const query = ['-h', socket, '-U', 'postgres', '-XAtc', 'select shop, id from sales'];
  const { stdout } = await run('psql', query, { maxBuffer: 64 * 2 ** 20 });
  return new Set(stdout.split('\n').slice(0, -1));
}
