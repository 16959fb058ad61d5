/** Settings and people in Chromium and on the command line, checked at the tills of two shops. */
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { findAccessibilityProblems, goTo, signIn, TestBrowser } from '../../rig/browser.ts';
import { confirmAction, openDialog, pressButton, rowsWith } from '../../rig/browser-actions.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { manifestOf } from '../../rig/image-site.ts';

vi.setConfig({ testTimeout: 400_000, hookTimeout: 400_000 });

const BOUND_MS = 120_000;
const SHOPS = ['graz', 'ulm'];
const HTML = '<b>7</b>';

let fleet: Deployment;
let browser: TestBrowser;
let page: Page;

const TILL = manifestOf('Service', 'till', {
  runtime: 'javascript',
  script: `import { createServer } from 'node:http';
    const { GREETING, KEY, PIN, PORT, VAT } = process.env;
    createServer((_, response) => response.end(JSON.stringify({ GREETING, KEY, PIN, VAT }))).listen(PORT);`,
  replicas: 'per-site',
  env: { VAT: `\${site.values.VAT}` },
  configs: [{ name: 'texts' }],
  secrets: [{ name: 'payment' }],
  ports: [{ name: 'http' }],
  resources: { cpu: 0.05, memory: '128Mi' },
  update: { provenAfter: '1s' },
});

const post = (path: string, body: object) =>
  fleet.api('root').transport.json('POST', path, { body });
const set = (input: string, ...words: string[]) =>
  fleet.cliWithInput(input, '--context', 'root', 'set', ...words);

/** Waits until the till of the shop has these settings, and returns the id of its instance. */
function untilTill(shop: string, wanted: Record<string, string>): Promise<string> {
  const find = async () => {
    for (const { endpoints, id } of await fleet.api(shop).instances()) {
      const url = endpoints[0] && `http://${endpoints[0].address}:${endpoints[0].port}`;
      const text = url ? await fetch(url).then((one) => one.text(), String) : '';
      const has = ([key, value]: string[]) => text.includes(`"${key}":${JSON.stringify(value)}`);
      if (Object.entries(wanted).every(has)) return id;
    }
    return null;
  };
  return fleet.until(`${shop} has ${JSON.stringify(wanted)}`, find, BOUND_MS);
}

async function previewValue(button: string, value: string, within = page): Promise<Locator> {
  const dialog = await openDialog(within, button);
  await dialog.getByRole('textbox', { name: 'Value' }).fill(value);
  await dialog.page().keyboard.press('Enter');
  return dialog;
}

async function save(dialog: Locator): Promise<void> {
  await pressButton(dialog, 'Save');
  await dialog.getByRole('heading', { name: 'Saved', exact: true }).waitFor();
  await pressButton(dialog, 'Done');
}

beforeAll(async () => {
  [fleet, browser] = await Promise.all([startDeployment(), TestBrowser.start()]);
  await Promise.all(SHOPS.map((one) => fleet.addOrchestrator(one, 'root', true)));
  const member = manifestOf('Secret', 'db', { data: { PASSWORD: 'old' } });
  const resources = [
    ...SHOPS.map((one) => manifestOf('Site', one, { timeZone: 'Europe/Berlin' })),
    manifestOf('ValueSet', 'defaults', { values: { VAT: '19' } }),
    manifestOf('Config', 'texts', { data: { GREETING: 'hello' } }),
    manifestOf('Secret', 'payment', { data: { KEY: 'first-key', PIN: 'first-pin' } }),
    manifestOf('Application', 'office', { resources: [member] }),
    TILL,
  ];
  expect(JSON.stringify(await post('/v1/apply', { resources }))).not.toContain('refused');
  for (const shop of SHOPS) await untilTill(shop, { VAT: '19' });
  page = await browser.open(await fleet.target('root'));
});

afterAll(() => Promise.all([browser?.close(), fleet?.abandon()]));

test('a value is overridden for one shop, which alone restarts, and inherited again', async () => {
  const atGraz = await untilTill('graz', { VAT: '19' });
  await goTo(page, '#/settings');
  await rowsWith(page, 'settings', 'ulm', 'VAT', '19', 'valueset/defaults').waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
  const dialog = await previewValue('Edit VAT at ulm', HTML);
  await dialog.getByText('till restarts at ulm', { exact: true }).waitFor();
  await save(dialog);
  await untilTill('ulm', { VAT: HTML });
  expect(await untilTill('graz', { VAT: '19' })).toBe(atGraz);

  await rowsWith(page, 'settings', 'site/ulm', HTML).waitFor();
  await goTo(page, '#/sites/ulm');
  await rowsWith(page, 'values', 'site/ulm').waitFor();
  await pressButton(await openDialog(page, 'Edit VAT at ulm'), 'Remove the key');
  await save(dialog);
  await untilTill('ulm', { VAT: '19' });
});

test('one key of a secret changes, and a shop gets its own secret, unread', async () => {
  await goTo(page, '#/secrets');
  await rowsWith(page, 'secrets', 'office-db', 'change it in the files of office').waitFor();
  await save(await previewValue('Edit KEY of payment', 'second-key'));
  for (const shop of SHOPS) await untilTill(shop, { KEY: 'second-key', PIN: 'first-pin' });

  await goTo(page, '#/settings?key=payment/KEY');
  const dialog = await openDialog(page, 'Edit payment/KEY at graz');
  await dialog.getByRole('textbox', { name: 'Value' }).fill('key-of-graz');
  await dialog.getByRole('textbox', { name: 'PIN' }).fill('pin-of-graz');
  await pressButton(dialog, 'Preview');
  await dialog.getByText('till restarts at graz', { exact: true }).waitFor();
  await save(dialog);
  await untilTill('graz', { KEY: 'key-of-graz', PIN: 'pin-of-graz' });
  await rowsWith(page, 'settings', 'secret/payment-graz').waitFor();
  for (const path of ['site-settings', 'secrets', 'audit'])
    expect(
      JSON.stringify(await fleet.api('root').transport.json('GET', `/v1/${path}`)),
    ).not.toMatch(/-key"|-pin"|-of-graz/);
});

test("a colleague's change after the preview is noticed, and kept", async () => {
  await goTo(page, '#/configs');
  const dialog = await previewValue('Edit GREETING of texts', 'servus');
  await dialog.getByText('till restarts at graz, ulm').waitFor();
  await post('/v1/configs/texts/keys', { keys: { FAREWELL: 'bye' } });
  await pressButton(dialog, 'Save');
  await dialog.getByText('A resource has changed since the preview').waitFor();
  await pressButton(dialog, 'Back');
  await pressButton(dialog, 'Preview');
  await save(dialog);
  for (const shop of SHOPS) await untilTill(shop, { GREETING: 'servus' });
  await rowsWith(page, 'configs', 'GREETING', 'FAREWELL').waitFor();
});

test('an unused value is added for all shops', async () => {
  await goTo(page, '#/settings');
  await rowsWith(page, 'value sets', 'VAT=19').waitFor();
  const dialog = await openDialog(page, 'Add a value');
  await dialog.getByRole('textbox', { name: 'Key' }).fill('1st');
  await pressButton(dialog, 'Preview');
  await dialog.getByText('a key starts with a letter').waitFor();
  await dialog.getByRole('textbox', { name: 'Key' }).fill('TILLS');
  await pressButton(dialog, 'Preview');
  await dialog.getByText('Nothing restarts.').waitFor();
  await save(dialog);
  await rowsWith(page, 'settings', 'graz', 'TILLS', 'valueset/defaults').waitFor();
});

test('concurrent changes of different keys all survive (changes/other-keys-survive)', async () => {
  const keys = Array.from({ length: 12 }, (_, at) => `K${at}`);
  await Promise.all(
    keys.map((key) => post('/v1/secrets/many/keys', { keys: { [key]: key }, create: {} })),
  );
  expect(await fleet.api('root').transport.json('GET', '/v1/secrets/many')).toMatchObject({
    spec: { data: Object.fromEntries(keys.map((key) => [key, null])) },
  });
});

test('tendril set changes single keys, and explains what it refuses', async () => {
  expect((await set('', 'site/ulm', 'VAT=7', '--dry-run')).stdout).toContain(
    'till restarts at ulm',
  );
  expect((await set('', 'site', 'ulm', 'VAT=7', '--wait')).exitCode).toBe(0);
  expect((await set('piped-pin\n', 'secret/payment', '--from-file', 'PIN=-')).exitCode).toBe(0);
  await untilTill('ulm', { VAT: '7', KEY: 'second-key', PIN: 'piped-pin' });

  for (const [words, message] of [
    ['secret/office-db PASSWORD=new', 'belongs to application office'],
    ['site/uml VAT=7', 'site uml is not declared'],
    ['site/ulm 1st=7', 'a key starts with a letter'],
    ['secret/payment KEY- PIN-', 'expected 1 to'],
    ['secret/payment --from-file KEY=missing.txt', 'Cannot read the file for KEY'],
    ['service/till VAT=7', 'tendril apply -f FILE'],
  ] as const) {
    const { exitCode, stderr } = await set('', ...words.split(' '));
    expect.soft([exitCode > 0, stderr]).toEqual([true, expect.stringContaining(message)]);
  }
});

test('keys change below a region and in a namespace, and other fields stay', async () => {
  const spec = { timeZone: 'UTC', downloadRate: '1Mi', values: { OLD: '1' } };
  const resources = [manifestOf('Namespace', 'team', {}), manifestOf('Site', 'south/jena', spec)];
  await post('/v1/apply', { resources });
  expect((await set('', 'site/south/jena', 'NEW=a=b', 'OLD-')).stdout).toContain('changed');
  const read = (path: string) => fleet.api('root').transport.json('GET', path);
  expect(await read('/v1/sites/south%2Fjena')).toHaveProperty('spec', {
    region: 'south',
    timeZone: 'UTC',
    downloadRate: 1024 * 1024,
    values: { NEW: 'a=b' },
  });
  const create = { provides: 'bank.team', site: 'south/jena' };
  for (const key of ['A', 'B'])
    await post('/v1/secrets/bank-jena.team/keys', { keys: { [key]: key }, create });
  expect((await set('', 'secret/bank-jena', 'A-', '-n', 'team')).stdout).toContain('changed');
  expect(await read('/v1/secrets/bank-jena.team')).toHaveProperty('spec', {
    provides: 'bank',
    site: 'south/jena',
    data: { B: null },
  });
});

test('a user who may only write secrets sets a key from a file', async () => {
  const resources = [
    manifestOf('Role', 'rotator', { permissions: ['secrets.write'] }),
    manifestOf('User', 'robot', {}),
    manifestOf('RoleBinding', 'robot', { role: 'rotator', users: ['robot'] }),
  ];
  await post('/v1/apply', { resources });
  const { token } = await fleet.api('root').createToken({ role: 'user', user: 'robot' });
  const file = join(tmpdir(), 'payment.key');
  await writeFile(file, 'two\nlines\n');
  for (const flags of [['--dry-run'], []])
    expect(
      await set('', 'secret/payment', '--from-file', `KEY=${file}`, '--token', token, ...flags),
    ).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('secret/payment changed') });
  await untilTill('ulm', { KEY: 'two\nlines\n', PIN: 'piped-pin' });
});

test('a new user can change a till only while she has the role and the token', async () => {
  await goTo(page, '#/users');
  const dialog = await openDialog(page, 'Create a user');
  await dialog.getByLabel('Name', { exact: true }).fill('Alice B');
  await dialog.getByText('A name has lower-case letters').waitFor();
  await dialog.getByLabel('Name', { exact: true }).fill('alice');
  await dialog.getByRole('button', { name: 'Create', exact: true }).click();
  const token = await dialog.locator('.new-token').innerText();
  await pressButton(dialog, 'Done');

  const hers = await browser.newPage();
  await hers.goto((await fleet.target('root')).server);
  await hers.getByLabel('Token').fill(token.slice(0, 40));
  await hers.keyboard.press('Enter');
  expect(await hers.getByRole('alert').innerText()).toMatch(/^This is not a complete token[^-]*$/);
  await signIn(hers, token);
  await goTo(hers, '#/configs');
  await rowsWith(hers, 'configs', 'GREETING').waitFor();
  expect(await hers.getByRole('button', { name: /^Edit/ }).count()).toBe(0);

  await pressButton(rowsWith(page, 'users', 'alice'), 'Grant a role');
  await dialog.getByLabel(/^Role/).selectOption('admin');
  await dialog.getByText('tendril user grant alice --role admin').waitFor();
  await confirmAction(dialog);
  await hers.reload();
  await save(await previewValue('Edit GREETING of texts', 'moin', hers));
  await untilTill('ulm', { GREETING: 'moin' });

  await pressButton(page.locator('.user-role', { hasText: 'admin everywhere' }), 'Revoke');
  await dialog.getByText('alice will no longer be admin everywhere').waitFor();
  await confirmAction(dialog);
  const refused = await set('', 'config/texts', 'GREETING=no', '--token', token);
  expect(refused.stderr).toContain('alice lacks the permission configs.write');

  await goTo(hers, '#/tokens');
  const creating = await openDialog(hers, 'Create a token');
  await creating.getByLabel('Valid for').fill('1h');
  await pressButton(creating, 'Create');
  const second = await creating.locator('.new-token').innerText();
  await pressButton(creating, 'Done');
  const whoami = async () =>
    (await fleet.cli('--context', 'root', '--token', second, 'whoami')).exitCode;
  expect(await whoami()).toBe(0);
  await pressButton(rowsWith(hers, 'tokens', '(this session)'), 'Revoke');
  await creating.getByText('You are signed in with this token').waitFor();
  await confirmAction(creating);
  await hers.getByRole('heading', { name: 'Sign in to Tendril' }).waitFor();
  expect(await whoami()).not.toBe(0);
  await hers.close();
});

test('the audit trail is filtered by user, resource and date', async () => {
  const filter = async (label: string, value: string) => {
    await page.getByLabel(label, { exact: true }).fill(value);
    await page.keyboard.press('Tab');
  };
  await goTo(page, '#/audit');
  await rowsWith(page, 'records').first().waitFor();
  await filter('User or token', 'alice');
  await filter('Kind or resource', 'config');
  await page.reload();
  const record = rowsWith(page, 'records');
  await record.filter({ hasText: 'change config/texts' }).waitFor();
  const [day = ''] = /^\d{4}-\d\d-\d\d/.exec(await record.innerText()) ?? [];
  await filter('To', '2020-01-01');
  await page.getByText('No matching records').waitFor();
  await filter('From', day);
  await filter('To', day);
  await record.filter({ hasText: 'alice' }).waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
});
