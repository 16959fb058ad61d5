/** Each action and view of the dashboard, and the commands that it shows, with the real CLI. */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { splitWords } from '../../../src/features/compose/core/split-words.ts';
import { findAccessibilityProblems, goTo, PHONE, TestBrowser } from '../../rig/browser.ts';
import {
  commandIn,
  confirmAction,
  editorIn,
  openDialog,
  pasteManifest,
  pressButton,
  previewManifest,
  readManifest,
  rowsWith,
} from '../../rig/browser-actions.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

let site: Deployment;
let browser: TestBrowser;
let page: Page;

beforeAll(async () => {
  const deployment = startDeployment({ clusters: { city: 2 } });
  [site, browser] = await Promise.all([deployment, TestBrowser.start()]);
  page = await browser.open(await site.target('root'));
});
afterAll(() => Promise.all([browser?.close(), site?.close()]));

/** Runs a command that the page has shown, and returns its output. */
async function runCommand(line: string, input = ''): Promise<string> {
  const [program, ...words] = splitWords(line).words;
  expect(program).toBe('tendril');
  const { exitCode, stderr, stdout } = await site.cliWithInput(
    input,
    '--context',
    'root',
    ...words,
  );
  expect(exitCode, `${line}: ${stderr}`).toBe(0);
  return stdout;
}

async function expectAccessible(checked = page): Promise<void> {
  expect(await findAccessibilityProblems(checked)).toEqual([]);
}

function manifest(kind: string, name: string, spec: object): string {
  return `${JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name }, spec })}\n`;
}

async function apply(...manifests: string[]): Promise<void> {
  const dialog = await openDialog(page, 'Apply a file');
  await previewManifest(dialog, manifests.join('---\n'));
  await pressButton(dialog, 'Apply');
  await pressButton(dialog, 'Done');
}

const WEB = {
  runtime: 'process',
  command: ['sh', '-c', 'seq 3000; exec sleep 1000000'],
  update: { provenAfter: '1s', strategy: 'canary' },
};

async function untilVersion(generation: number): Promise<void> {
  await rowsWith(page, 'versions', new RegExp(`^${generation}current`)).waitFor();
}

test('explains files that it cannot apply', async () => {
  await goTo(page, '#/services');
  const dialog = await openDialog(page, 'Apply a file');
  const refusals = {
    [manifest('Service', 'a', { runtime: 'python', scriptFile: 'a.py' })]:
      /spec.scriptFile: a.py is a local file/,
    'services:\n  a:\n    image: a\n    volumes: [./data:/data]\nname: a':
      /line 4.*data is a local path/,
    'kind: [': /line 1/,
  };
  for (const [text, refusal] of Object.entries(refusals)) {
    await previewManifest(dialog, text);
    await dialog.getByRole('alert').getByText(refusal).waitFor();
  }
  await expectAccessible();
  await previewManifest(dialog, manifest('Service', 'a', { ...WEB, resources: { cpu: 64 } }));
  await dialog.getByRole('heading', { name: 'This cannot be applied' }).waitFor();
  await dialog.getByText('Lower the resources').waitFor();
  expect(await dialog.getByRole('button', { name: 'Apply' }).isDisabled()).toBe(true);
  await page.keyboard.press('Escape');
  await dialog.waitFor({ state: 'detached' });
});

test.each(['dark', 'light'] as const)(
  'the editor marks errors, explains fields and completes them: %s',
  async (colorScheme) => {
    await page.emulateMedia({ colorScheme });
    await goTo(page, '#/services');
    const dialog = await openDialog(page, 'Apply a file');
    const status = dialog.getByRole('status');
    const valid =
      'apiVersion: tendril/v1\nkind: Service\nmetadata: { name: a } # a comment\nspec:\n  runtime: container\n  image: "a"\n';
    await pasteManifest(dialog, `${valid}  replcas: 2`);
    await status.getByText('Line 7: spec.replcas: unknown field; did you mean replicas?').waitFor();
    expect(await dialog.locator('.cm-lintRange-error').allTextContents()).toEqual(['replcas']);
    await editorIn(dialog).getByText('image', { exact: true }).hover();
    await dialog.getByText('name with tag or digest').waitFor();
    await expectAccessible();

    await pasteManifest(dialog, `${valid}  `);
    await page.keyboard.type('repl');
    await dialog.getByRole('option', { name: 'replicas' }).click();
    await page.keyboard.press('Control+Space');
    await dialog.getByRole('option', { name: 'per-site' }).waitFor();
    await expectAccessible();
    await dialog.getByRole('option', { name: 'per-site' }).click();
    await status.getByText('Ctrl+Space').waitFor();
    await page.keyboard.press('Escape');
    expect(await readManifest(dialog)).toBe(`${valid}  replicas: per-site`);
    await page.keyboard.press('Tab');
    expect(await dialog.locator(':focus').textContent()).toBe('Copy');
    await pressButton(dialog, 'Close');
  },
);

test('edits, promotes, rolls back and restarts a service inside a cluster', async () => {
  await goTo(page, '#/@city/services');
  await apply(manifest('Service', 'web', { ...WEB, replicas: 2, env: { COLOUR: 'red' } }));
  await rowsWith(page, 'services', '2 of 2').getByRole('link').click();
  await untilVersion(1);

  let dialog = await openDialog(page, 'Edit');
  const edited = (await readManifest(dialog)).replace('red', 'blue');
  await previewManifest(dialog, edited);
  await dialog.getByText('web restarts at city').waitFor();
  expect(await dialog.locator('ins, del').allTextContents()).toEqual([
    '-    COLOUR: red\n',
    '+    COLOUR: blue\n',
  ]);
  await expectAccessible();
  await pressButton(dialog, 'Apply');
  await dialog.getByRole('heading', { name: 'Results' }).waitFor();
  expect(await runCommand(await commandIn(dialog), edited)).toBe('service/web unchanged\n');
  await pressButton(dialog, 'Back');
  await dialog.getByRole('textbox', { name: 'Manifest' }).press('Escape');
  expect(await readManifest(dialog)).toBe(edited);
  expect(await runCommand(await commandIn(dialog), edited)).toBe('');
  await pressButton(dialog, 'Close');

  await rowsWith(page, 'sites', 'city', '1, 2').waitFor();
  await rowsWith(page, 'versions', /^2updating1env/).waitFor();
  dialog = await openDialog(page, 'Promote');
  await expectAccessible();
  expect(await confirmAction(dialog)).toBe('tendril --site city rollout promote web');
  await untilVersion(2);
  await expectAccessible();

  const scaleDown = await openDialog(page, 'Scale');
  await scaleDown.getByLabel('Instances').fill('0');
  expect(await runCommand(await confirmAction(scaleDown))).toContain('already scaled to 0');
  const rollback = await confirmAction(await openDialog(page, 'Roll back'));
  await rowsWith(page, 'versions', 'as version 1').waitFor();
  expect(await runCommand(rollback)).toBe('service/web unchanged: it is already on version 1\n');
  const restart = await confirmAction(await openDialog(page, 'Restart'));
  await rowsWith(page, 'versions', 'restarted').waitFor();
  expect(await runCommand(restart)).toBe('service/web restarting\n');
});

test('drains a node of a cluster, and takes it back', async () => {
  await site.apply('city', 'cache');
  const [instance] = await site.running('city', 'cache', 1);
  const node = must(instance, 'an instance').node;
  await goTo(page, `#/@city/nodes/${node}`);
  const drain = await confirmAction(await openDialog(page, 'Drain'));
  await page.getByText('No instances').waitFor();
  expect(await runCommand(drain)).toBe(`node/${node} draining\n`);
  const uncordon = await confirmAction(await openDialog(page, 'Uncordon'));
  await page.locator('.page-head').getByText('ready').waitFor();
  expect(await runCommand(uncordon)).toBe(`node/${node} uncordoned\n`);
});

test('migrates an instance from the root, and shows its end and the decision', async () => {
  await site.apply('root', 'db', { command: WEB.command });
  const [first] = await site.running('root', 'db', 1);
  const from = must(first, 'an instance').node;
  const to = from === 'city/city-1' ? 'city/city-2' : 'city/city-1';
  await goTo(page, '#/instances/db-1');
  const logs = page.getByRole('region', { name: 'Output' });
  await logs.getByText('3000').waitFor();
  expect(await logs.textContent()).toMatch(/^2001\n/);
  await expectAccessible();
  let dialog = await openDialog(page, 'Migrate');
  await dialog.getByLabel('Node or site').fill(to);
  await confirmAction(dialog);
  await page.locator('.page-head').getByText('ended').waitFor();
  expect(await runCommand(await commandIn(page))).toContain('\n3000\n');
  await page.locator('.facts').getByRole('link', { name: 'db-2' }).click();
  await page
    .locator('.facts')
    .getByRole('link', { name: to.replace('city/', '') })
    .waitFor();

  dialog = await openDialog(page, 'Migrate');
  await dialog.getByLabel('Node or site').fill(from);
  await runCommand(await commandIn(dialog));
  await goTo(page, '#/services/db');
  await rowsWith(page, 'instances', 'db-3', 'running', from).waitFor();

  await goTo(page, '#/@city/decisions');
  await expectAccessible();
  await rowsWith(page, 'decisions', /^1: web-1/)
    .getByRole('link')
    .click();
  await rowsWith(page, 'candidates', '(chosen)', /\d+%/).waitFor();
  expect(await rowsWith(page, 'candidates').count()).toBe(2);
  await expectAccessible();
  expect(await runCommand(await commandIn(page))).toContain('web-1, of service web');
  await page.goBack();
  dialog = await openDialog(page, 'Verify');
  await dialog.getByText(/^Verified/).waitFor();
  expect(await runCommand(await commandIn(dialog))).toMatch(/^verified/);
});

test('opens a terminal through the root, but a viewer changes nothing', async () => {
  const [instance] = await site.running('city', 'parent:db', 1);
  const address = `#/@city/instances/${instance?.id}`;
  await goTo(page, address);
  const dialog = await openDialog(page, 'Terminal');
  await dialog.getByText('Connected').waitFor();
  await page.keyboard.type('echo answer-$((6 * 7))\n');
  await dialog.getByText('answer-42').waitFor();
  await expectAccessible();
  await page.keyboard.press('Escape');
  await page.keyboard.press('Shift+Tab');
  expect(await dialog.locator('.terminal-frame :focus').count()).toBe(0);
  expect(await runCommand(await commandIn(dialog), 'exit 0\n')).toContain('exit 0');
  await pressButton(dialog, 'Close');

  const target = { ...(await site.target('root')), token: await site.token('root', 'viewer') };
  const viewer = await browser.open(target, { viewport: PHONE, colorScheme: 'dark' });
  await goTo(viewer, address);
  await viewer.getByRole('heading', { name: 'Logs' }).waitFor();
  expect(await viewer.locator('.page-head button').count()).toBe(0);
  await expectAccessible(viewer);
  await viewer.close();
});

test('shows queues, runs and their output, and cancels a run', async () => {
  await goTo(page, '#/tasks');
  const task = { runtime: 'process', queue: 'night', parallel: 2 };
  await apply(
    manifest('Queue', 'night', { order: 'priority' }),
    manifest('Task', 'report', { ...task, command: ['sh', '-c', 'echo first; echo "<i>last"'] }),
    manifest('Task', 'train', { ...task, command: ['true'], select: 'gpu=none' }),
  );
  await site.api('root').runs.submit([
    { id: 'report-a', name: 'report' },
    { id: 'train-a', name: 'train' },
  ]);
  await rowsWith(page, 'queues', 'nightpriority2').waitFor();
  await rowsWith(page, 'runs', 'report-a', 'succeeded', '<i>last').waitFor();
  await expectAccessible();
  await rowsWith(page, 'tasks', 'report').getByRole('link').click();
  await page.getByRole('heading', { name: 'report' }).waitFor();
  await rowsWith(page, 'runs').getByRole('link').click();
  await page.getByRole('button', { name: 'Part 1' }).click();
  await page.getByRole('region', { name: 'Output' }).getByText('first').waitFor();
  await expectAccessible();
  expect(await runCommand(await commandIn(page))).toBe('first\n<i>last\n');

  await goTo(page, '#/runs/train-a');
  await page.locator('.notice').getByText('no connected node has gpu=none').waitFor();
  const cancel = await confirmAction(await openDialog(page, 'Cancel run'));
  await page.locator('.page-head').getByText('cancelled').waitFor();
  expect(await runCommand(cancel)).toBe('train-a has already finished\n');
});

test('leads from the list of services to the reason why a cluster has no room', async () => {
  await site.apply('root', 'big', { replicas: 3, resources: { cpu: 1.2 } });
  await goTo(page, '#/services');
  await page.getByRole('link', { name: 'See why, and what to do' }).click();
  const why = page.locator('.notice', { hasText: '1 instance is not placed' });
  await why
    .getByRole('listitem')
    .getByText(/^city has no capacity: the instance needs 1\.2 cores/)
    .waitFor();
  await expectAccessible();
  await site.remove('root', 'big');
  await page.getByText('There is no service big').waitFor();
});

test('does not count a service without any place as complete', async () => {
  const { length: others } = await site.api('root').services();
  const resources = { devices: { lidar: 1 } };
  await site.apply('root', 'scanner', { replicas: 'per-node', resources });
  await goTo(page, '#/overview');
  await page.getByText('no eligible node has 1 lidar device').waitFor();
  const complete = new RegExp(`Services ready\\s*${others} of ${others + 1}`);
  await expect.poll(() => page.getByRole('main').textContent()).toMatch(complete);
  await site.remove('root', 'scanner');
});

test('shows an application with its sites and history, and operates it as a whole', async () => {
  const spec = { ...WEB, replicas: 'per-site', update: { provenAfter: '1s' } };
  const member = (kind: string, name: string, own: object) => JSON.parse(manifest(kind, name, own));
  const applyShop = (COLOUR: string, ...more: object[]) => {
    const resources = [
      member('Secret', 'pay', { data: { KEY: `key-${COLOUR}` } }),
      member('Service', 'till', { ...spec, env: { COLOUR } }),
      ...more,
    ];
    return runCommand('tendril apply -f -', manifest('Application', 'shop', { resources }));
  };
  const versions = page.getByRole('list', { name: 'History' }).getByRole('listitem');
  const untilCurrent = async (version: number) => {
    await versions.filter({ hasText: `Version ${version}current` }).waitFor();
    await rowsWith(
      page,
      'sites',
      new RegExp(`^cityrunning\\d of \\d${version}${version}active`),
    ).waitFor();
  };
  const untilState = (state: string) => page.locator('.page-head').getByText(state).waitFor();
  await goTo(page, '#/applications');
  await applyShop('red', member('Service', 'mail', spec));
  await rowsWith(page, 'applications', 'running', '2 of 2').getByRole('link').click();
  await untilCurrent(1);
  await page.locator('.facts').getByText('shop-pay').waitFor();

  await applyShop('blue');
  await untilCurrent(2);
  await rowsWith(page, 'services', 'shop-mail').waitFor({ state: 'detached' });
  const changes = await versions.first().textContent();
  expect(changes).toMatch(
    /applied by \S+.*- env.COLOUR: red\n\+ env.COLOUR: blue\n.*shop-mail removed/s,
  );
  expect(changes).not.toContain('key-');
  await expectAccessible();

  await rowsWith(page, 'services', 'shop-till').getByRole('link').click();
  await page.getByRole('table', { name: 'versions' }).waitFor();
  expect(await page.locator('.page-head button').allTextContents()).toEqual([
    'Search logs',
    'Run a command',
    'Restart',
    'Stop',
  ]);
  await page.locator('.facts').getByRole('link', { name: 'shop' }).click();
  await untilCurrent(2);

  const rollback = await confirmAction(await openDialog(page, 'Roll back'));
  await untilCurrent(1);
  expect(await runCommand(rollback)).toContain('unchanged');
  await confirmAction(await openDialog(page, 'Stop'));
  await untilState('stopped');
  await confirmAction(await openDialog(page, 'Start'));
  await untilState('running');
  await confirmAction(await openDialog(page, 'Restart'));
  await versions.filter({ hasText: 'Version 1currentrestarted' }).waitFor();
  await rowsWith(page, 'services', /^shop-tillrunning1 of 1process1/).waitFor();

  const target = { ...(await site.target('root')), token: await site.token('root', 'viewer') };
  const viewer = await browser.open(target, { viewport: PHONE });
  await goTo(viewer, '#/applications/shop');
  await viewer.getByRole('heading', { name: 'History' }).waitFor();
  expect(await viewer.locator('.page-head button').allTextContents()).toEqual(['Search logs']);
  await viewer.close();

  await confirmAction(await openDialog(page, 'Delete'));
  await page.getByText('There is no application shop').waitFor();
});

test('shows the pool, and the steps in which a topology forms a cluster', async () => {
  await Promise.all(['pi1', 'pi2'].map((name) => site.addNode(name, 'root', [], 'free')));
  await goTo(page, '#/micro-clouds');
  await rowsWith(page, 'free nodes', 'pi1').waitFor();
  await apply(
    manifest('Topology', 'milan', { regions: { north: { m1: { nodes: { pi1: {} } } } } }),
  );
  await rowsWith(page, 'free nodes', 'pi1').waitFor({ state: 'detached' });
  await expectAccessible();
  await rowsWith(page, 'topologies').getByRole('link').click();
  await rowsWith(page, 'nodes', 'north/m1', 'ready', 'pi1', 'voter').waitFor();
  await page.locator('summary').getByText('created').waitFor();
  const [operation] = await site.api('root').microClouds.operations();
  const steps = await page.getByRole('list', { name: 'Steps' }).textContent();
  expect(steps).toContain(must(operation?.steps.at(-1), 'a step').message);
  await expectAccessible();
});
