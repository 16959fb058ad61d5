/** The commands, routes and pages that the `everyday` benchmark times. */
import type { Page, Request } from 'playwright-core';
import * as z from 'zod/mini';
import { assert } from '../../src/core/base/assert.ts';
import { goTo } from '../../test/rig/browser.ts';
import type { Deployment } from '../../test/rig/deployment.ts';
import { until } from '../../test/rig/until.ts';

export interface EverydayOperation {
  readonly name: string;
  readonly run: () => Promise<unknown>;
}

export const READING_COMMANDS = [
  ...['status', 'whoami', 'quota', 'doctor', 'events', 'top', 'top nodes', 'query -l os=linux'],
  ...['sites', 'applications', 'services', 'instances', 'nodes', 'volumes', 'alerts'].flatMap(
    (kind) => [`get ${kind}`, `get ${kind} -o json`],
  ),
  ...['site shop-0', 'app shop', 'service shop-s0'].map((one) => `describe ${one}`),
  ...['site', 'node', 'token', 'user', 'image', 'object', 'audit', 'decisions'].map(
    (noun) => `${noun} list`,
  ),
  ...['audit verify', 'decisions verify', 'authority status', 'backup status'],
  ...['history shop', 'rollout status', 'rollout status shop', 'plan --lose shop-0'],
  ...['apply -f 1/compose.yaml', 'diff -f 2/compose.yaml', 'plan -f 2/compose.yaml'],
  ...['apply -f sites-0.yaml', 'set site/shop-0 CITY=Ulm --dry-run'],
  ...['logs shop-s0', 'exec shop-s0 --site shop-0 -- true'],
];

/** In this order. The fleet settles after each, outside its time. */
export const CHANGING_COMMANDS = [
  'set site/shop-0 CITY=Ulm',
  'site label shop-0 trusted/tier=gold',
  'site cordon shop-0',
  'site uncordon shop-0',
  'token create --role cluster',
  'apply -f 2/compose.yaml',
  'rollout pin shop --site shop-0',
  'rollout unpin shop --site shop-0',
  'rollback shop',
  'restart shop --site shop-0',
  'stop shop --site shop-0 --yes',
  'start shop --site shop-0',
];

/** The operations in which the root calls its sites. Simulated sites accept no calls. */
export const CALLS_SITES =
  /^(top|plan|logs|exec|rollback|restart|stop|start)\b|^(get nodes|node list)|\/(top|nodes|overview)$/;

/** The value of a route's parameter, by the word before it. Routes with others are left out. */
const NAMES: Readonly<Record<string, string>> = {
  applications: 'shop',
  clusters: 'shop-0',
  namespaces: 'default',
  rollouts: 'shop',
  services: 'shop-s0',
  sites: 'shop-0',
};

const routesSchema = z.object({
  paths: z.record(z.string(), z.object({ get: z.optional(z.unknown()) })),
});

/** Streams, and routes that need a query, a real node, or a feature that the fleet lacks. */
const OTHER_ROUTES =
  /\{|^\/metrics|s0\/users|\/(children|debug|watch|logs|resolve|directory|script|pair|formation|stored|held)\b/;

export function commandOf(fleet: Deployment, line: string): EverydayOperation {
  const run = async () => {
    const { exitCode, stderr } = await fleet.cli('--context', 'root', ...line.split(' '));
    // `diff` and `doctor` report their findings with the exit code.
    assert(exitCode === 0 || !stderr.includes('error'), `${line}: ${stderr}`);
  };
  return { name: line, run };
}

/** The reading routes, from the OpenAPI document. A list returns its first page. */
export async function listRoutes(fleet: Deployment): Promise<EverydayOperation[]> {
  const { transport } = fleet.api('root');
  const { paths } = routesSchema.parse(await transport.json('GET', '/openapi.json'));
  return Object.entries(paths)
    .flatMap(([path, { get }]) => (get ? path : []))
    .map((path) =>
      path.replace(/(?<=\/(\w+)\/)\{\w+\}/, (whole, noun: string) => NAMES[noun] ?? whole),
    )
    .filter((path) => !OTHER_ROUTES.test(path))
    .map((path) => ({ name: `GET ${path}`, run: () => transport.json('GET', path) }));
}

/** The pages of the navigation and some details. Each is timed until its requests have ended. */
export async function listPages(page: Page): Promise<EverydayOperation[]> {
  const pending = new Set<Request>();
  page.on('request', (one) => /\/(watch|logs)\?/.test(one.url()) || pending.add(one));
  page.on('requestfinished', (one) => pending.delete(one));
  page.on('requestfailed', (one) => pending.delete(one));
  const links = await page.getByRole('navigation', { name: 'Views' }).getByRole('link').all();
  const lists = await Promise.all(links.slice(1).map((link) => link.getAttribute('href')));
  const details = ['sites', 'applications', 'rollouts', 'services'].map(
    (view) => `#/${view}/${NAMES[view]}`,
  );
  const isDrawn = async () => {
    await page.evaluate('new Promise((done) => requestAnimationFrame(() => setTimeout(done)))');
    return pending.size === 0 && (await page.locator('.loading').count()) === 0;
  };
  return [...lists, ...details, '#/volumes/shop', '#/instances'].map((address) => ({
    name: `page ${address}`,
    async run() {
      await goTo(page, `${address}`);
      await isDrawn();
      await until(`${address} is drawn`, isDrawn, 120_000);
    },
  }));
}
