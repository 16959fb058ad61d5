/** labels/confirmed-for-secrets through the command line, at a root with one site. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

let edge: Deployment;
beforeAll(async () => {
  edge = await startDeployment({ clusters: { ulm: 1 } });
  await declare('Secret', 'bank', { data: { PASSWORD: 'password-of-hq' } });
});
afterAll(() => edge?.close());

async function tendril(words: string): Promise<string> {
  const { stderr, stdout } = await edge.cli('--context', 'root', ...words.split(' '));
  return stdout + stderr;
}

const untilShown = (words: string, pattern: RegExp) =>
  edge.until(`${words} shows ${pattern}`, async () => pattern.test(await tendril(words)), 60_000);

async function declare(kind: string, name: string, spec: object): Promise<void> {
  const manifest = { apiVersion: 'tendril/v1', kind, metadata: { name }, spec };
  writeFileSync(join(edge.directory, 'manifest.json'), JSON.stringify(manifest));
  expect(await tendril(`apply -f ${join(edge.directory, 'manifest.json')}`)).toContain('created');
}

/** A service with the secret, for the nodes that have the label `NAME=yes`. */
const declareService = (name: string) =>
  declare('Service', name, {
    runtime: 'process',
    command: ['sleep', '600'],
    replicas: 'per-node',
    secrets: [{ name: 'bank' }],
    placement: { labels: { [name]: 'yes' } },
  });

test('one command confirms the labels of a new node at its site and at the root', async () => {
  await declareService('pay');
  await edge.addNode('new', 'ulm', ['--label', 'pay=yes']);
  await untilShown('status', /ulm has the pending label pay=yes/);
  expect(await tendril('describe site ulm')).toMatch(/Pending labels: +pay=yes/);
  expect(await tendril('--site ulm get instances')).not.toContain('pay');
  expect(await tendril('site label ulm --confirm')).toBe('site/ulm confirmed: pay=yes\n');
  await untilShown('--site ulm get instances', /pay.*RUNNING/);
  expect(await tendril('site label ulm --confirm')).toBe('site/ulm unchanged\n');
  expect(await tendril('audit list --action label')).toContain('ulm');
});

test.each([
  ['path', 'node label ulm/ulm-1 path=yes'],
  ['flag', '--site ulm node label ulm-1 flag=yes'],
])('a label that the root forwards by %s needs no confirmation', async (name, command) => {
  await declareService(name);
  expect(await tendril(command)).toContain('labelled');
  await untilShown('--site ulm get instances', new RegExp(`${name}.*RUNNING`));
});

test('a label that is set at the site itself is pending at the root', async () => {
  await declareService('own');
  await edge.cli('--context', 'ulm', 'node', 'label', 'ulm-1', 'own=yes');
  await untilShown('status', /ulm has the pending label own=yes/);
  expect(await tendril('node label ulm/ulm-1 --confirm')).toContain('own=yes');
  await untilShown('--site ulm get instances', /own.*RUNNING/);
});

test('a label that the root has removed is pending when the site claims it again', async () => {
  expect(await tendril('node label ulm/ulm-1 path- --yes')).toContain('node/ulm/ulm-1 labelled');
  await edge.cli('--context', 'ulm', 'node', 'label', 'ulm-1', 'path=yes');
  await untilShown('describe site ulm', /Pending labels: +path=yes/);
});
