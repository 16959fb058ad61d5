/**
 * The same edits through the command line, the API, a Git source and the dashboard in Chromium,
 * with two real shops. Each test starts from the release `shop()`.
 */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { ACCEPT_HEADER } from '../../../src/changes/core/change.ts';
import { must } from '../../../src/core/base/assert.ts';
import { CodedError } from '../../../src/core/model/errors.ts';
import { goTo, TestBrowser } from '../../rig/browser.ts';
import { openDialog, pressButton, previewManifest } from '../../rig/browser-actions.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { type GitRepository, GitServer } from '../../rig/git-server.ts';
import { GitTeam } from '../../rig/git-team.ts';
import { manifestOf } from '../../rig/image-site.ts';

vi.setConfig({ testTimeout: 400_000, hookTimeout: 400_000 });

const BOUND_MS = 60_000;
const SHOPS = ['graz', 'ulm'];
const DATA = { name: 'data', path: 'data' };

let fleet: Deployment;
let browser: TestBrowser;
let page: Page;
let server: GitServer;
let team: GitTeam;
const repositories = new Map<string, GitRepository>();

/** `edits` has the fields that differ, by member. The database logs each start in its volume. */
function shop(edits: Record<string, object> = {}, spec = {}, name = 'shop') {
  const resources = Object.entries({ db: {}, till: {}, ...edits }).map(([member, fields]) =>
    manifestOf('Service', member, {
      runtime: 'process',
      command: ['sleep', '1d'],
      replicas: 'per-site',
      resources: { cpu: 0.05, memory: '32Mi' },
      update: { provenAfter: '1s' },
      ...(member === 'db' && {
        command: ['sh', '-c', 'echo $MARK >>data/starts; exec sleep 1d'],
        env: { MARK: 'first' },
        volumes: [DATA],
      }),
      ...fields,
    }),
  );
  const metadata = { name, namespace: 'team' };
  return { apiVersion: 'tendril/v1', kind: 'Application', metadata, spec: { resources, ...spec } };
}
type Shop = ReturnType<typeof shop>;

/** Resolves with the facts for which the edit was refused. `accept` names the harm to accept. */
type Client = (edit: Shop, accept?: string) => Promise<string[]>;

function factsIn(refusal: string): string[] {
  expect(refusal).toContain('This change needs confirmation');
  const facts = refusal.matchAll(/(?:stop|data|backup):\S+@\S+: (.*?\.)(?=; \w+:| \(commit |$)/gm);
  return [...facts].flatMap(([, fact]) => fact ?? []);
}

const throughCli: Client = async (edit, accept) => {
  const words = ['--context', 'root', 'apply', '-f', '-', ...(accept ? ['--yes'] : [])];
  const { exitCode, stderr } = await fleet.cliWithInput(JSON.stringify(edit), ...words);
  return exitCode === 0 ? [] : factsIn(stderr);
};

const throughApi: Client = async (edit, accept) => {
  const headers = { ...(accept && { [ACCEPT_HEADER]: accept }) };
  const request = { body: { resources: [edit] }, headers };
  try {
    const response = await fleet.api('root').transport.json('POST', '/v1/apply', request);
    expect(response).not.toMatchObject({ items: [{ effect: 'refused' }] });
    return [];
  } catch (error) {
    if (!(error instanceof CodedError) || error.code !== 'needs_consent') throw error;
    return error.details.map(({ message }) => message);
  }
};

const throughGit: Client = async (edit, accept) => {
  const { name } = edit.metadata;
  const text = JSON.stringify({ ...edit, spec: { ...edit.spec, accept: accept && [accept] } });
  const repository = must(repositories.get(name), 'a repository');
  const id = repository.commit('Edit the shop', { 'shop.yaml': text });
  await team.sync(name, {});
  const { commit, reason } = await fleet.until(
    'the source has tried the commit',
    async () => {
      const source = await team.source(name);
      const hasFailed = source.reason.endsWith(`(commit ${id.slice(0, 8)})`);
      return (hasFailed || source.commit?.id === id) && source;
    },
    BOUND_MS,
  );
  return commit?.id === id ? [] : factsIn(reason);
};

async function preview(edit: Shop): Promise<Locator> {
  const dialog = await openDialog(page, 'Apply a file');
  await previewManifest(dialog, JSON.stringify(edit));
  await dialog.getByRole('heading', { name: 'Preview: nothing has been applied yet' }).waitFor();
  return dialog;
}

const throughDashboard: Client = async (edit, accept) => {
  const dialog = await preview(edit);
  const notice = dialog.locator('.notice', { hasText: 'This change needs confirmation' });
  const facts = await notice.locator('p').allTextContents();
  if (facts.length > 0 && !accept) {
    expect(await dialog.getByRole('button', { name: 'Apply', exact: true }).count()).toBe(0);
    await page.reload();
    return facts;
  }
  await pressButton(dialog, accept ? 'Apply anyway' : 'Apply');
  await pressButton(dialog, 'Done');
  return [];
};

const CLIENTS = Object.entries({
  cli: throughCli,
  api: throughApi,
  git: throughGit,
  dashboard: throughDashboard,
});

const readVersion = async () => (await team.application('shop')).versions.at(-1)?.version ?? 0;

async function untilReleased(version: number, processes = 4): Promise<void> {
  await team.untilWorked('shop', version);
  const isSettled = async () =>
    (await fleet.api('root').instances()).every(({ state }) => state === 'RUNNING') &&
    fleet.instanceProcesses().length === processes;
  await fleet.until(`${processes} programs run`, isSettled, BOUND_MS);
}

/** Applies the edit, and waits until the shops run it. */
async function release(client: Client, edit: Shop, processes = 4, accept?: string) {
  const version = await readVersion();
  expect(await client(edit, accept)).toEqual([]);
  await untilReleased(version + 1, processes);
}

async function readState() {
  const services = await fleet.api('root').services();
  const pids = fleet.instanceProcesses().map(({ pid }) => pid);
  return [await readVersion(), services.map(({ name, spec }) => [name, spec]), pids.sort()];
}

beforeAll(async () => {
  [fleet, browser, server] = await Promise.all([
    startDeployment(),
    TestBrowser.start(),
    GitServer.start(),
  ]);
  team = new GitTeam(fleet, server);
  await Promise.all([
    team.create(),
    ...SHOPS.map((one) => fleet.addOrchestrator(one, 'root', true)),
  ]);
  for (const name of ['shop', 'store']) {
    const repository = server.createRepository(name);
    repositories.set(name, repository);
    await team.declare(name, repository.url);
    await team.sync(name, { state: 'failed' });
  }
  expect(await throughApi(shop())).toEqual([]);
  await untilReleased(1);
  const hasData = async () =>
    (await fleet.api('root').volumes()).filter(({ id }) => id).length === SHOPS.length;
  await fleet.until('the root knows the data of both shops', hasData, BOUND_MS);
  page = await browser.open(await fleet.target('root'));
  await goTo(page, '#/services');
});

afterAll(async () => {
  server?.close();
  await Promise.all([browser?.close(), fleet?.abandon()]);
});

const both = (fields: object) => ({ db: fields, till: fields });
const AT_ULM = both({ placement: { site: 'ulm' } });
const RENAMED = { volumes: [{ ...DATA, name: 'pgdata' }] };

describe('a harmful edit is refused with the same facts, and changes nothing', () => {
  // A source repeats a refused commit, and `store` is no copy of a shop with other members.
  afterAll(() => team.run('delete gitsource store'));

  test.each<[string, Shop, string]>([
    [
      'a fixed count instead of per-site',
      shop({ till: { replicas: 1 } }),
      'shop-till.team would stop at graz, ulm. It would run 1 in total instead of per-site.',
    ],
    [
      'a forgotten per-site',
      shop(both({ replicas: undefined })),
      'shop.team would stop at graz, ulm. It would run 1 in total instead of per-site.',
    ],
    ['replicas: 0', shop({ till: { replicas: 0 } }), 'shop-till.team would stop at graz, ulm.'],
    ['a narrower placement', shop(AT_ULM), 'shop.team would stop at graz.'],
    [
      'a new name',
      shop({}, {}, 'store'),
      'At graz, ulm: shop.team has services like those of store.team. The volume store-db.team/data would start empty; the data stays in shop-db.team/data.',
    ],
    [
      'a removed volume together with another runtime',
      shop({ db: { runtime: 'python', script: 'input()', command: undefined, volumes: [] } }),
      'At graz, ulm: shop-db.team would no longer have the volume shop-db.team/data at /data.',
    ],
    [
      'a renamed volume',
      shop({ db: RENAMED }),
      'At graz, ulm: The volume shop-db.team/pgdata would start empty; the data stays in shop-db.team/data.',
    ],
    [
      'backup: none',
      shop({ db: { backup: 'none' } }),
      'At graz, ulm: The backups of shop-db.team/data would end.',
    ],
  ])('%s', async (_, edit, fact) => {
    const before = await readState();
    for (const [name, client] of CLIENTS) {
      expect.soft(await client(edit), name).toEqual([fact]);
      expect(await readState(), name).toEqual(before);
    }
  });
});

describe.each(CLIENTS)('%s', (name, client) => {
  test('applies an ordinary release and an added member without a question', async () => {
    await release(client, shop({ till: { env: { RELEASE: name } } }));
    await release(client, shop({ printer: {} }), 6);
    await release(client, shop());
  });

  test('can accept a harm', async () => {
    await release(client, shop(AT_ULM), 2, 'stop:shop.team@graz');
    await release(client, shop());
  });
});

test("the dashboard refuses to overwrite a colleague's change", async () => {
  const dialog = await preview(shop({ till: { env: { AUTHOR: 'me' } } }));
  await release(throughCli, shop({ till: { env: { AUTHOR: 'colleague' } } }));
  const before = await readState();
  await pressButton(dialog, 'Apply');
  await dialog.getByText('A resource has changed since the preview').waitFor();
  expect(await readState()).toEqual(before);

  await pressButton(dialog, 'Back');
  await pressButton(dialog, 'Preview');
  await dialog.locator('del', { hasText: 'AUTHOR: colleague' }).waitFor();
  await pressButton(dialog, 'Apply');
  await pressButton(dialog, 'Done');
  await release(throughApi, shop());
});

test('renamedVolumes keeps the data, also through a rollback', async () => {
  const readStarts = () =>
    SHOPS.map((site) =>
      globSync(join(fleet.node(site).directory, 'volumes/shop-db.team.1/*/starts')).map((file) =>
        readFileSync(file, 'utf8'),
      ),
    );
  const before = readStarts();
  expect(before).toEqual(SHOPS.map(() => [expect.stringContaining('first')]));
  const followedBy = (marks: string) => before.map(([starts]) => [starts + marks]);

  const renamedVolumes = { 'shop-db/data': 'shop-db/pgdata' };
  const db = { ...RENAMED, env: { MARK: 'renamed' } };
  await release(throughGit, shop({ db }, { renamedVolumes }));
  expect(readStarts()).toEqual(followedBy('renamed\n'));

  await team.run('rollback shop --wait');
  await expect.poll(readStarts, { timeout: BOUND_MS }).toEqual(followedBy('renamed\nfirst\n'));
});
