/** The dashboard of an orchestrator with several replicas (ADR 0044). */
import { expect, onTestFinished, test } from 'vitest';
import type { ReadingsView } from '../../../src/core/model/views/readings-view.ts';
import { openProxySession } from '../../rig/dashboard-proxy.ts';
import { startDeployment } from '../../rig/deployment.ts';
import { startGroup } from '../../rig/group.ts';
import { allPaused } from '../../rig/paused.ts';
import { rawRequest } from '../../rig/raw-request.ts';

test('the proxy goes on at another replica, and a replica without quorum serves the page', async () => {
  const group = await startGroup({ voters: 3 });
  const { site } = group;
  onTestFinished(() => site.abandon());
  const { call, headers } = await openProxySession(site);
  const watch = await call('/v1/watch');
  await site.node('root').kill();
  // The page has to notice it, so that it reconnects.
  await expect(watch.text()).rejects.toThrow();
  await group.leader('root');
  const created = await call('/v1/tokens', {
    method: 'POST',
    headers: { ...headers, 'content-type': 'application/json' },
    body: '{"role":"viewer"}',
  });
  expect(await created.json()).toHaveProperty('token');

  await site.node('n2').kill();
  await group.isAlone('n3');
  const { caPem, server } = await site.target('n3');
  expect((await rawRequest(server, { caPem: caPem ?? '' })).text).toContain('<title>');
  await site.node('n3').kill();
  expect(await (await call('/v1/status')).json()).toMatchObject({ error: { code: 'unreachable' } });
});

test('with leadership on demand, each replica adds up the nodes of all replicas', async () => {
  const flags = (name: string) => (name === 'root' ? ['--leadership', 'on-demand'] : []);
  const site = await startDeployment({ rootWorks: true, flags });
  onTestFinished(() => site.abandon());
  const names = ['root', 'n2', 'n3'];
  for (const name of names.slice(1)) await site.addReplica(name, 'root', 'voter');
  await allPaused(site, names, 3);
  const coresAt = async (name: string, path: string) => {
    const { series } = (await site.api(name).transport.json('GET', path)) as ReadingsView;
    return series.totalCpuMilli.findLast((value) => value !== null);
  };
  for (const name of names) {
    await expect.poll(() => coresAt(name, '/v1/readings'), { timeout: 30_000 }).toBe(6000);
    expect(await coresAt(name, '/v1/readings/nodes/n2')).toBe(2000);
  }
});
