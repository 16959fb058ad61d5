/**
 * The projects in test/compose/cases behave under Tendril as they did under Docker Compose. They
 * are applied at the root, and run together at a site with one box.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { InstanceView } from '../../src/core/model/views/views.ts';
import { loadCases } from '../compose/cases.ts';
import { startProbeEngine } from '../compose/probe-engine.ts';
import { type CaseResult, CaseRunner } from '../compose/run-cases.ts';
import { expectedResultOf, tendrilTool } from '../compose/tendril-tool.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import type { DockerRig } from '../rig/docker.ts';
import { Network, type NetworkHost } from '../rig/network.ts';

const HANG_MS = 1_200_000;
const cases = loadCases();
let network: Network;
let engine: DockerRig;
let site: Deployment;
let results: ReadonlyMap<string, CaseResult>;
let instances: readonly InstanceView[];

async function addHost(name: string): Promise<NetworkHost> {
  const place = await network.add(name);
  if (name === 'root') return place;
  engine = await startProbeEngine(place);
  return { ...place, command: [...place.command, 'env', `DOCKER_HOST=${engine.dockerHost}`] };
}

beforeAll(async () => {
  network = await Network.open();
  site = await startDeployment({ network: { add: addHost } });
  await site.addOrchestrator('shop', 'root', true);
  const hasNode = async () =>
    (await site.api('root').nodes()).items.some(({ state }) => state === 'ready');
  await site.until('the root knows the box', hasNode, 30_000);

  const values = Object.fromEntries(cases.flatMap((one) => Object.entries(one.siteValues ?? {})));
  const valueSet = JSON.stringify({
    apiVersion: 'tendril/v1',
    kind: 'ValueSet',
    metadata: { name: 'cases' },
    spec: { values },
  });
  if (Object.keys(values).length > 0) {
    const applied = await site.cliWithInput(valueSet, '--context', 'root', 'apply', '-f', '-');
    expect(applied).toMatchObject({ exitCode: 0 });
  }

  const init = { socketPath: engine.socketPath, directory: join(site.directory, 'cases') };
  const tool = tendrilTool(site, engine.dockerHost, cases);
  results = await new CaseRunner(tool, init).run(cases);
  instances = await site.api('root').instances();
}, HANG_MS);

afterAll(async () => {
  // Stopping the engine removes all containers at once, which is faster than deleting each project.
  await Promise.all([...(site?.processes.values() ?? [])].map((one) => one.kill()));
  await engine?.stop();
  await site?.abandon();
  await network?.close();
}, HANG_MS);

test.each(cases)('$name behaves as under Docker Compose', (project) => {
  const result = results.get(project.name);
  const reasons = instances.filter(({ service }) => service.startsWith(`${project.name}-`));
  const context = reasons.map(({ id, reason, state }) => `${id} is ${state}: ${reason}`);
  expect(result, context.join('\n')).toEqual(expectedResultOf(project));
});

test('every service becomes ready, even if nothing listens on its ports', async () => {
  // The health check of this service fails on purpose.
  const isReady = ({ service, state }: InstanceView) =>
    ['RUNNING', 'COMPLETED'].includes(state) || service === 'depends-started-db';
  const areAllReady = async () => (await site.api('root').instances()).every(isReady);
  await site.until('all instances are ready', areAllReady, 60_000);
});
