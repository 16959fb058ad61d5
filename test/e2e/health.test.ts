/** Health checks of a real program, as seen at the root, two levels above its node. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { InstanceView } from '../../src/core/model/views/views.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

/**
 * Listens once the file `GO` exists. `/busy` makes it lose its readiness, `/idle` gives it back,
 * and `/hang` stops it as a debugger would.
 */
const PROGRAM = `
let isBusy = false;
const server = require('http').createServer(({ url }, response) => {
  if (url === '/busy' || url === '/idle') isBusy = url === '/busy';
  response.statusCode = url === '/ready' && isBusy ? 503 : 200;
  response.end(() => url === '/hang' && process.kill(process.pid, 'SIGSTOP'));
});
const start = () =>
  require('fs').existsSync(process.env.GO) ? server.listen(process.env.PORT) : setTimeout(start, 50);
start();
`;
const check = { interval: '200ms', timeout: '1s', threshold: 2 };

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ clusters: { garching: 1 } });
});
afterAll(() => site?.close());

function until(what: string, isMet: (instance: InstanceView) => boolean): Promise<InstanceView> {
  const ask = async () => (await site.api('root').instances('web')).find(isMet);
  return site.until(what, ask, 10_000);
}

test('a program is shown with an address only while it is ready, and restarted when it hangs', async () => {
  const go = join(site.directory, 'go');
  await site.apply('root', 'web', {
    command: [process.execPath, '--eval', PROGRAM],
    env: { GO: go },
    ports: [{}],
    stopGrace: '100ms',
    health: {
      startup: { tcp: {}, interval: '200ms' },
      readiness: { ...check, http: { path: '/ready' } },
      liveness: { ...check, http: {} },
    },
  });
  const starting = await until('it says what it waits for', ({ reason }) => reason !== '');
  expect(starting).toMatchObject({ state: 'STARTING', ready: false, endpoints: [], restarts: 0 });
  expect(starting.reason).toMatch(/^startup: nothing listens on port http/);

  await writeFile(go, '');
  const { endpoints } = await until('it is ready', ({ ready }) => ready);
  const tell = (path: string) => fetch(`http://127.0.0.1:${endpoints[0]?.port}${path}`);
  await tell('/busy');
  const busy = await until('it is not ready', ({ ready }) => !ready);
  expect(busy).toMatchObject({
    state: 'RUNNING',
    endpoints: [],
    restarts: 0,
    reason: 'readiness: GET /ready returned status 503',
  });
  const service = { phase: 'FAILED', running: 0, reason: `garching: ${busy.reason}` };
  expect(await site.api('root').service('web')).toMatchObject(service);

  await tell('/idle');
  expect(await until('it is ready again', ({ ready }) => ready)).toMatchObject({ endpoints });

  await tell('/hang');
  const restarted = await until('it was restarted', ({ ready, restarts }) => ready && restarts > 0);
  expect(restarted).toMatchObject({ restarts: 1, endpoints });
  expect(restarted.reason).toBe('liveness: GET /: no response within 1s, restarted');
});
