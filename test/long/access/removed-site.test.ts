/** A removed site keeps running its programs, as a stolen one would. */
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';

const SERVER = `require('net').createServer((socket) => socket.on('error', () => {}).pipe(socket))
  .listen(process.env.PORT)`;
/** Opens a connection every second, keeps all of them, and logs what happens to them. */
const CLIENT = `const { DB_HOST, DB_PORT, LOG } = process.env;
const log = (word) => require('fs').appendFileSync(LOG, word + '\\n');
setInterval(() => {
  const socket = require('net').connect(DB_PORT, DB_HOST).on('error', () => {});
  socket.once('data', () => { log('opened'); socket.on('close', () => log('closed')); }).write('x');
}, 1000)`;

test('connections/revoke-on-removal: a removed site loses its connections, and no other site does', async () => {
  const fleet = await startDeployment();
  onTestFinished(() => fleet.abandon());
  const shops = ['graz', 'ulm'];
  await Promise.all([
    fleet.addNode('store', 'root'),
    ...shops.map((shop) => fleet.addOrchestrator(shop, 'root', true)),
  ]);
  const run = (script: string) => [process.execPath, '-e', script];
  const resources = { cpu: 0.1, memory: '128Mi' };
  await fleet.apply('root', 'db', {
    command: run(SERVER),
    resources,
    ports: [{}],
    placement: { node: 'store' },
    sharedWith: ['sites'],
  });
  await fleet.running('root', 'db', 1, 60_000);
  const count = async (shop: string, word: string) =>
    (await readFile(join(fleet.directory, `${shop}.events`), 'utf8')).split(word).length - 1;
  for (const shop of shops) {
    const LOG = join(fleet.directory, `${shop}.events`);
    await writeFile(LOG, '');
    await chmod(LOG, 0o666);
    await fleet.apply(shop, 'till', {
      command: run(CLIENT),
      resources,
      env: { LOG },
      uses: [{ service: 'db' }],
    });
    await fleet.until(`${shop} connects`, async () => (await count(shop, 'opened')) > 3, 60_000);
  }
  expect(await fleet.cli('--context', 'root', 'site', 'remove', 'ulm')).toMatchObject({
    exitCode: 0,
  });
  const isCut = async () => (await count('ulm', 'opened')) === (await count('ulm', 'closed'));
  await fleet.until('ulm has lost all connections', isCut, 60_000);
  const [atUlm, atGraz] = [await count('ulm', 'opened'), await count('graz', 'opened')];
  await fleet.until(
    'graz opens more',
    async () => (await count('graz', 'opened')) > atGraz + 3,
    30_000,
  );
  expect([await count('ulm', 'opened'), await count('graz', 'closed')]).toEqual([atUlm, 0]);
}, 300_000);
