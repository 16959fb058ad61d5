/** `logs SERVICE -f` in the tree root > south > ulm, graz. */
import { Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ApiRig, connection, startApi } from '../../api/testing/api-rig.ts';
import { CliRig } from '../testing/cli-rig.ts';
import { childView, instanceView, serviceView } from '../testing/views.ts';

let rig: CliRig;
let south: ApiRig;
beforeEach(async () => {
  [rig, south] = await Promise.all([CliRig.open(), startApi()]);
  rig.backend.stageChild(childView({ name: 'south', kind: 'cluster' }));
  rig.backend.dialling.set('south', () => {
    const [near, far] = connection();
    south.api.serveConnection(far, { trustedAs: 'parent' });
    return Promise.resolve(near);
  });
  rig.backend.putService(serviceView({ name: 'pos' }));
  south.backend.addService(serviceView({ name: 'parent:pos', owner: 'parent' }));
  for (const [id, site] of [
    ['pos-1.1', 'ulm'],
    ['pos-1.2', 'graz'],
  ] as const) {
    south.backend.putInstance(id, 'parent:pos', 'pos-1', { child: site, node: '' });
    south.backend.logs.set(id, () => Readable.from([`${site} is open\n`]));
  }
});
afterEach(() => Promise.all([rig.close(), south.close()]));

const place = (id: string, child: string, copies?: number) =>
  rig.backend.stageInstance(instanceView({ id, service: 'pos', child, node: '', copies }));
const BOTH = ['south/graz/pos-1.2 | graz is open', 'south/ulm/pos-1.1 | ulm is open'];
const linesOf = (stdout: string) => stdout.replace(/ +\|/g, ' |').trim().split('\n').sort();

test.each(['logs pos -f', 'logs pos -f --site south'])('%s follows each site', async (line) => {
  place('pos-1', 'south', 2);
  const interrupt = new AbortController();
  const { stdout } = await rig.run(line, {
    interrupted: interrupt.signal,
    onStdout: (soFar) => linesOf(soFar).length === 2 && interrupt.abort(),
  });
  expect(linesOf(stdout)).toEqual(BOTH);
});

test('logs -f ends when a service that runs in a region is deleted', async () => {
  place('pos-1', 'south', 2);
  const { code, stderr } = await rig.run('logs pos -f', {
    onStdout: (soFar) => linesOf(soFar).length === 2 && rig.backend.dropService('pos'),
  });
  expect({ code, stderr }).toEqual({ code: 0, stderr: 'pos was deleted.\n' });
});
