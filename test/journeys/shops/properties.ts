/**
 * The three properties of the journey. The evidence is the tills' files, the rows in Postgres and
 * the processes in `/proc`. Tendril's API is only ever compared with it.
 *
 *  1. Every acknowledged sale is in the database of its own shop.
 *  2. A healthy instance stops only for an update or on request (see monitor.ts), and a site never
 *     stays without a service that it could run.
 *  3. Once the links are back, what the root shows matches the processes that really run.
 */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { must } from '../../../src/core/base/assert.ts';
import type {
  ChildView,
  InstanceView,
  ServiceView,
  VersionView,
} from '../../../src/core/model/views/views.ts';
import type { Journey } from './journey.ts';
import { SERVICES, type ShopName, SITES } from './layout.ts';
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
  timeline.throwIfViolated();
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
      SERVICES.filter((service) => journey.monitor.find({ site, service }).length === 0).map(
        (service) => `${site} has no ${service}`,
      ),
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

function compareWithWanted({ application, monitor }: Journey): string[] {
  return SITES.flatMap((site) =>
    SERVICES.flatMap((service) => {
      const found = monitor.find({ site, service });
      const wanted = application.wanted[service];
      if (found.length === 1 && found[0]?.release === wanted) return [];
      const actual = found.map(describeProcess).join(' and ') || 'none';
      return [`${site} should run ${service} release ${wanted}, but runs ${actual}`];
    }),
  );
}

async function compareWithRoot({ application, chain, monitor }: Journey): Promise<string[]> {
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
      (name) => `${name} ${application.wanted[name]} RUNNING ${SITES.length}/${SITES.length}`,
    ),
  );
  if (problems.length > 0) return problems;
  for (const service of SERVICES) {
    const versions = await chain.tryList<VersionView>(`services/${service}/versions`);
    const outcomes = versions.filter((one) => one.isPresent).map((one) => one.outcome);
    compare(`the current version of ${service} as`, outcomes, ['worked']);
  }
  const clusters = await chain.tryList<ChildView>('clusters');
  compare(
    'the sites',
    clusters.map(({ name, state }) => `${name} ${state}`),
    SITES.map((site) => `${site} ready`),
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

function readEvidence({ evidence }: Journey, site: ShopName, kind: keyof typeof SOURCES): string[] {
  const path = join(evidence, `${site}.${kind}`);
  return existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
}

/** Queries Postgres through the socket in its container. Each row is `SHOP|ID`. */
async function readSales({ chain, monitor }: Journey, site: ShopName): Promise<Set<string>> {
  const { box, pid } = must(monitor.find({ site, service: 'db' })[0], `a database at ${site}`);
  const socket = `${chain.machine(box).root}/proc/${pid}/root/var/run/postgresql`;
  const query = ['-h', socket, '-U', 'postgres', '-XAtc', 'select shop, id from sales'];
  const { stdout } = await run('psql', query, { maxBuffer: 64 * 2 ** 20 });
  return new Set(stdout.split('\n').slice(0, -1));
}
