/** What the files of a machine give a thief, in a tree with a region and two sites (ADR 0016). */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { call } from '../../src/adapters/tls/call.ts';
import { download } from '../../src/adapters/tls/download.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

const BOUND_MS = 60_000;

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ nodes: 1 });
  await site.addOrchestrator('south', 'root', false);
  await site.addOrchestrator('ulm', 'south', true);
  await site.addOrchestrator('graz', 'south', false);
}, 240_000);
afterAll(() => site?.close());

const urlOf = (name: string) => `https://127.0.0.1:${site.node(name).port}`;
const blobOf = (content: string) => ({
  sha256: createHash('sha256').update(content).digest('hex'),
  bytes: content.length,
});

async function admin(...words: string[]): Promise<string> {
  const { exitCode, stderr, stdout } = await site.cli('--context', 'root', ...words);
  expect(exitCode, stderr).toBe(0);
  return stdout.trim();
}

async function setObject(key: string, content: string): Promise<void> {
  await writeFile(join(site.directory, 'content'), content);
  await admin('object', 'set', key, 'content');
}

/** Requests to the parent, with the certificate on the disk of the child. */
function thiefOf(child: string, parent: string) {
  const read = (file: string) =>
    readFileSync(join(site.node(child).directory, 'documents', file), 'utf8');
  const trust = {
    keyPem: read('member-key.pem'),
    certificatePem: read('member.pem'),
    caPem: read('parent-ca.pem'),
  };
  const url = urlOf(parent);
  return {
    send: (method: 'GET' | 'PUT', path: string, body?: unknown) =>
      call({ url, trust, method, path: `/v1/children/${path}`, body }),
    download: async (content: string) => {
      const { bytes, sha256 } = blobOf(content);
      const path = `/v1/children/blobs/${sha256}?bytes=${bytes}&from=0`;
      return text(await download({ url, trust, path }));
    },
  };
}

test('child-access/read-assigned-only: a child gets only the objects that its work names, or that are shared', async () => {
  await setObject('salaries', 'payroll');
  await setObject('prices', 'price list');
  const objects = [{ keys: 'prices', write: true }];
  await site.apply('root', 'till', { objects, placement: { node: 'ulm' } });
  await site.apply('root', 'office', { objects, placement: { node: 'root-1' } });
  const [till] = await site.running('root', 'till', 1, BOUND_MS);
  const [office] = await site.running('root', 'office', 1, BOUND_MS);
  const [south, worker] = [thiefOf('south', 'root'), thiefOf('root-1', 'root')];
  const [ulm, graz] = [thiefOf('ulm', 'south'), thiefOf('graz', 'south')];

  expect(await ulm.send('GET', 'objects/prices')).toMatchObject(blobOf('price list'));
  expect(await ulm.download('price list')).toBe('price list');
  await expect(graz.send('GET', 'objects/prices')).rejects.toMatchObject({ code: 'not_found' });
  await expect(graz.download('price list')).rejects.toMatchObject({ code: 'artifact_missing' });
  for (const thief of [south, ulm, worker])
    await expect(thief.download('payroll')).rejects.toMatchObject({ code: 'artifact_missing' });
  for (const thief of [south, ulm])
    await expect(thief.send('GET', 'objects/salaries')).rejects.toThrow('Not found');

  const overwrite = (id = '') =>
    ['PUT', `instances/${id}/objects/prices`, blobOf('payroll')] as const;
  await expect(south.send(...overwrite(till?.id))).rejects.toThrow(
    'only a node can access objects',
  );
  await expect(worker.send(...overwrite(office?.id))).rejects.toMatchObject({
    code: 'artifact_missing',
  });

  await admin('object', 'share', 'salaries', 'sites');
  expect(await graz.send('GET', 'objects/salaries')).toMatchObject(blobOf('payroll'));
  expect(await graz.download('payroll')).toBe('payroll');
}, 240_000);

test("connections/shared-with-sites: a site's own service reaches a service of the root only while it is shared", async () => {
  const server = `require('net').createServer((s) => s.on('error', () => {}).write('rows\\n')).listen(process.env.PORT)`;
  const client = `setInterval(() => require('net').connect(process.env.DB_PORT, process.env.DB_HOST)
    .on('error', () => {}).on('close', function () { console.log(this.bytesRead ? 'closed after rows' : '') }).pipe(process.stdout, { end: false }), 500)`;
  const program = (script: string) => ({
    command: [process.execPath, '--no-warnings', '-e', script],
    resources: { cpu: 0.1, memory: '128Mi' },
  });
  const db = { ...program(server), ports: [{}], placement: { node: 'root-1' } };
  await site.apply('root', 'db', db);
  await site.running('root', 'db', 1, BOUND_MS);
  await site.apply('ulm', 'report', { ...program(client), uses: [{ service: 'db' }] });
  const [report] = await site.running('ulm', 'report', 1, BOUND_MS);
  const output = () => site.output('ulm', report?.id ?? '');
  const untilRefused = () =>
    site.until(
      'the connection is refused',
      async () =>
        (await site.api('ulm').connectionsOf('ulm')).some(({ problem }) =>
          problem?.includes('sharedWith: [sites]'),
        ),
      BOUND_MS,
    );

  await untilRefused();
  expect(await output()).not.toContain('rows');
  await site.apply('root', 'db', { ...db, sharedWith: ['sites'] });
  await site.until('it connects', async () => (await output()).includes('rows'), BOUND_MS);
  expect(await output()).not.toContain('closed after rows');
  await site.apply('root', 'db', db);
  await untilRefused();
  const areClosed = async () => (await output()).includes('closed after rows');
  await site.until(
    'connections/revoke-on-unshare: its open connections are closed',
    areClosed,
    BOUND_MS,
  );
}, 240_000);
