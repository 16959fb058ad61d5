/**
 * The projects in test/compose/cases behave under Tendril as they did under Docker Compose. They
 * are applied at the root, and run together at a site with one box.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { InstanceView } from '../../../src/core/model/views/views.ts';
import { loadCases } from '../../compose/cases.ts';
import { observeEngine } from '../../compose/container-view.ts';
import { startProbeEngine } from '../../compose/probe-engine.ts';
import { type CaseResult, CaseRunner } from '../../compose/run-cases.ts';
import {
  expectedResultOf,
  prepareSite,
  tendrilTool,
  untilAllReady,
} from '../../compose/tendril-tool.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import type { DockerRig } from '../../rig/docker.ts';
import { Network, type NetworkHost } from '../../rig/network.ts';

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
  await prepareSite(site, cases);
  const init = {
    observer: observeEngine(engine.socketPath),
    directory: join(site.directory, 'cases'),
  };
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
  await untilAllReady(site);
});
