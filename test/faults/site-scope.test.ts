/** Two one-box shops below a region. Neither may reach the database of the other (ADR 0040). */
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { freePort } from '../rig/free-port.ts';

const BOUND_MS = 60_000;
/** Responds with the name of its site, and exits while the file `broken-SITE` exists. */
const DATABASE = `
const { SITE, FOLDER, PORT } = process.env;
const check = () => require('fs').existsSync(FOLDER + '/broken-' + SITE) && process.exit(1);
check(); setInterval(check, 200);
require('net').createServer((socket) => socket.on('error', () => {}).end(SITE)).listen(PORT);
`;
/** Appends each response to the file `SITE`, and "none" if there was no response. */
const TILL = `
const { SITE, FOLDER, DB_HOST, DB_PORT } = process.env;
setInterval(() => {
  let response = '';
  require('net').connect(DB_PORT, DB_HOST).on('error', () => {})
    .on('data', (data) => { response += data; })
    .on('close', () => require('fs').appendFileSync(FOLDER + '/' + SITE, (response || 'none') + '\\n'));
}, 300);
`;

let site: Deployment;
let folder: string;
beforeAll(async () => {
  site = await startDeployment();
  await site.addOrchestrator('south', 'root', false);
  for (const name of ['ulm', 'graz']) await site.addOrchestrator(name, 'south', true);
  folder = join(site.directory, 'shared');
  await mkdir(folder);
  await chmod(folder, 0o777);
});
afterAll(() => site?.close());

const responsesAt = async (shop: string) =>
  (await readFile(join(folder, shop), 'utf8').catch(() => '')).split('\n').filter(Boolean);
const untilResponse = (shop: string, response: string, times = 1) =>
  site.until(
    `the till at ${shop} gets ${response}`,
    async () => (await responsesAt(shop)).filter((one) => one === response).length >= times,
    BOUND_MS,
  );

test('connections/stay-in-site: a shop whose database is down gets no connection, and the root says why', async () => {
  const port = await freePort();
  const askPort = () => text(connect(port, '127.0.0.1')).catch(() => '');
  const common = {
    replicas: 'per-site',
    env: { SITE: `\${cluster.name}`, FOLDER: folder },
    resources: { cpu: 0.1, memory: '128Mi' },
  } as const;
  await site.apply('root', 'db', {
    ...common,
    command: [process.execPath, '-e', DATABASE],
    ports: [{}],
    publish: [{ at: ['south/ulm'], port }],
  });
  await site.apply('root', 'pos', {
    ...common,
    command: [process.execPath, '-e', TILL],
    uses: [{ service: 'db' }],
  });
  for (const shop of ['ulm', 'graz']) await untilResponse(shop, shop);
  await site.until('the port leads to ulm', async () => (await askPort()) === 'ulm', BOUND_MS);

  await writeFile(join(folder, 'broken-ulm'), '');
  const failures = (await responsesAt('ulm')).filter((one) => one === 'none').length;
  await untilResponse('ulm', 'none', failures + 5);
  expect(await askPort()).toBe('');
  await site.until(
    'describe at the root gives the reason',
    async () => {
      const { stdout } = await site.cli('--context', 'root', 'describe', 'service', 'pos');
      return /cannot reach db: .*connections to db stay within ulm/.test(stdout);
    },
    BOUND_MS,
  );
  expect(await responsesAt('ulm')).not.toContain('graz');
  expect(await responsesAt('graz')).not.toContain('ulm');
}, 240_000);
