/** A deployment with something to show in each view of the dashboard. */
import { must } from '../../src/core/base/assert.ts';
import type { RunView } from '../../src/features/tasks/core/run-view.ts';
import { type Deployment, startDeployment } from './deployment.ts';
import { freePort } from './free-port.ts';

const POSITIONS: Readonly<Record<string, string>> = {
  garching: '48.2489,11.651',
  potsdam: '52.3906,13.0645',
  milan: '45.4642,9.19',
  paris: '48.8566,2.3522',
};

const CONTENTS = `apiVersion: tendril/v1
kind: Config
metadata: { name: receipts }
spec: { data: { FOOTER: Thank you, WIDTH: '42' } }
---
apiVersion: tendril/v1
kind: Secret
metadata: { name: db }
spec: { data: { POSTGRES_PASSWORD: change-me } }
`;

const TASK = `
apiVersion: tendril/v1
kind: Task
metadata: { name: backup }
spec:
  runtime: process
  command: [tar, czvf, backup.tar.gz, -C, /etc, hosts, os-release]
  select: site=office
  schedule: { cron: '0 3 * * *' }
`;

const SITES = `
apiVersion: tendril/v1
kind: ValueSet
metadata: { name: germany }
spec: { sites: country=de, values: { currency: EUR, vat: '19' } }
---
apiVersion: tendril/v1
kind: Site
metadata: { name: garching, labels: { country: de, size: large } }
spec: { timeZone: Europe/Berlin, values: { tills: '4' } }
---
apiVersion: tendril/v1
kind: Site
metadata: { name: potsdam, labels: { country: de } }
---
apiVersion: tendril/v1
kind: Site
metadata: { name: ulm, labels: { country: de, size: small } }
spec: { timeZone: Europe/Berlin, values: { tills: '1' } }
---
apiVersion: tendril/v1
kind: Site
metadata: { name: graz, labels: { country: at } }
---
apiVersion: tendril/v1
kind: Site
metadata: { name: linz, labels: { country: at } }
`;

const TOPOLOGY = `
apiVersion: tendril/v1
kind: Topology
metadata: { name: festival }
spec:
  regions: { north: { stage: { select: os=linux, count: 2 } } }
`;

const release = (script: string) => `
apiVersion: tendril/v1
kind: Application
metadata: { name: shop }
spec: {}
---
apiVersion: tendril/v1
kind: Service
metadata: { name: ledger }
spec:
  runtime: process
  command: [sh, -c, '${script}']
  replicas: per-site
  resources: { cpu: 0.05, memory: 32Mi }
  volumes: [{ name: sales, path: data }]
  update: { provenAfter: 5s, maxFailures: 2 }
`;

export interface Showcase {
  readonly site: Deployment;
  /** The address of each view, by the name of its screenshots. */
  readonly views: Readonly<Record<string, string>>;
}

/** The fleet is healthy until `breakShowcase`. */
export async function startShowcase(): Promise<Showcase> {
  const site = await startDeployment({
    clusters: { garching: 2, potsdam: 1 },
    flags: (name) => {
      const position = POSITIONS[name.replace(/-\d+$/, '')];
      return position && name.includes('-') ? ['--position', position] : [];
    },
  });
  try {
    return { site, views: await fill(site) };
  } catch (error) {
    await site.abandon();
    throw error;
  }
}

/** Adds two one-box sites, and the services that run at every site. */
async function addShops(site: Deployment): Promise<void> {
  const shops = ['graz', 'ulm'];
  for (const shop of shops) await site.addOrchestrator(shop, 'root', true);
  const resources = { cpu: 0.05, memory: '32Mi' };
  const autoscale = { max: 3, cpu: '70%' };
  await site.apply('root', 'pos', { replicas: 'per-site', resources, autoscale });
  await site.until(
    'the shops run pos',
    async () => {
      const instances = await site.api('root').instances('pos');
      return shops.every((shop) => instances.some(({ child, ready }) => child === shop && ready));
    },
    60_000,
  );
  await runAt(site, release('exec sleep 1000000'), 'apply', '-f', '-', '--wait');
}

/** Adds a failed update, a failing service, a service that does not fit and an offline site. */
export async function breakShowcase(site: Deployment): Promise<void> {
  const crash = 'echo "migration 42 failed, column voucher_id of sales already exists"; exit 1';
  await runAt(site, release(crash), 'apply', '-f', '-');
  const command = ['sh', '-c', 'echo "cannot open printer /dev/usb/lp0"; exit 3'];
  await site.apply('graz', 'receipts', { command, resources: { cpu: 0.05, memory: '32Mi' } });
  await site.apply('root', 'trainer', { replicas: 9, resources: { cpu: 0.5, memory: '1200Mi' } });
  await site.until(
    'the update has failed',
    async () => (await site.api('root').services()).some(({ failedUpdate }) => failedUpdate),
    120_000,
  );
  await site.node('ulm').kill();
}

async function runAt(site: Deployment, input: string, ...words: string[]): Promise<void> {
  const { exitCode, stderr } = await site.cliWithInput(input, '--context', 'root', ...words);
  if (exitCode !== 0) throw new Error(`tendril ${words.join(' ')}: ${stderr}`);
}

async function fill(site: Deployment): Promise<Showcase['views']> {
  const run = (input: string, ...words: string[]) => runAt(site, input, ...words);
  await Promise.all([
    site.addNode('paris-1', 'root', ['--label', 'site=office']),
    ...['milan-1', 'milan-2'].map((name) => site.addNode(name, 'root', [], 'free')),
  ]);
  const resources = { cpu: 0.25, memory: '128Mi' };
  const command = ['sh', '-c', 'exec python3 -u -m http.server $PORT --bind 127.0.0.1'];
  await site.apply('root', 'web', { command, replicas: 4, resources, ports: [{ name: 'http' }] });
  await site.apply('root', 'game', {
    command,
    resources,
    ports: [{ hostPort: await freePort() }],
    selfOrganising: { min: 1, max: 3 },
  });
  await run(CONTENTS, 'apply', '-f', '-');
  await run('', 'user', 'create', 'ada', '--role', 'viewer');
  await run(TASK, 'apply', '-f', '-');
  await run('', 'task', 'submit', 'backup', '--follow');
  await run(TOPOLOGY, 'apply', '-f', '-');
  const instances = await site.running('root', 'web', 4, 60_000);
  await site.until(
    'the micro cloud is formed',
    async () =>
      (await site.api('root').clusters()).filter(({ state }) => state === 'ready').length === 3,
    60_000,
  );
  await addShops(site);
  await run(SITES, 'apply', '-f', '-');
  const {
    items: [submitted],
  } = (await site.api('root').transport.json('GET', '/v1/runs')) as { items: RunView[] };
  const [decision] = await site.api('root').decisions(1, 0);
  return {
    sites: '#/',
    site: '#/sites/garching',
    'offline-site': '#/sites/ulm',
    'failing-site': '#/sites/graz',
    'per-site': '#/services/pos',
    overview: '#/overview',
    cluster: '#/@garching',
    nodes: '#/nodes',
    node: '#/@garching/nodes/garching-1',
    instance: `#/instances/${
      must(
        instances.find(({ node }) => node !== 'garching/garching-2'),
        'an instance',
      ).id
    }`,
    services: '#/services',
    service: '#/services/web',
    'not-placed': '#/services/trainer',
    'self-organising': '#/services/game',
    applications: '#/applications',
    application: '#/applications/shop',
    rollouts: '#/rollouts',
    volumes: '#/volumes',
    images: '#/images',
    tasks: '#/tasks',
    task: '#/tasks/backup',
    run: `#/runs/${must(submitted, 'a run').id}`,
    'micro-clouds': '#/micro-clouds',
    'micro-cloud': '#/micro-clouds/festival',
    decisions: '#/decisions',
    decision: `#/decisions/${must(decision, 'a decision').number}`,
    traces: '#/traces',
    events: '#/events',
    alerts: '#/alerts',
    settings: '#/settings',
    configs: '#/configs',
    secrets: '#/secrets',
    users: '#/users',
    tokens: '#/tokens',
    audit: '#/audit',
  };
}
