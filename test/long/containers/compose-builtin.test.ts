/**
 * The projects in test/compose/cases behave with the built-in backend as they did under Docker
 * Compose. The box also has Docker, with its firewall rules, but only to build images.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { InstanceView } from '../../../src/core/model/views/views.ts';
import { applicationKind } from '../../../src/services/applications/core/kind.ts';
import { observeBuiltin, withoutEngineFields } from '../../compose/builtin-view.ts';
import { type ComposeCase, loadCases } from '../../compose/cases.ts';
import type { ContainerObserver } from '../../compose/container-view.ts';
import { PROBE_IMAGES, startProbeEngine } from '../../compose/probe-engine.ts';
import { type CaseResult, CaseRunner } from '../../compose/run-cases.ts';
import {
  expectedResultOf,
  prepareSite,
  tendrilTool,
  untilAllReady,
} from '../../compose/tendril-tool.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import type { DockerRig } from '../../rig/docker.ts';
import { Network } from '../../rig/network.ts';
import type { TendrilProcess } from '../../rig/tendril-process.ts';

const HANG_MS = 1_200_000;
const NEED_AN_ENGINE = ['net-driver-options', 'net-external'];
const cases = loadCases().filter(({ name }) => !NEED_AN_ENGINE.includes(name));
const expectedOf = (project: ComposeCase) => withoutEngineFields(expectedResultOf(project));
let network: Network;
let engine: DockerRig;
let site: Deployment;
let box: TendrilProcess;
let observer: ContainerObserver;
let results: ReadonlyMap<string, CaseResult>;
let instances: readonly InstanceView[];

const observeAll = async () =>
  Promise.all((await observer.list()).map(({ Id }) => observer.observe(Id, [])));

beforeAll(async () => {
  network = await Network.open();
  const add = async (name: string) => {
    const place = await network.add(name);
    if (name === 'shop') engine = await startProbeEngine(place);
    return place;
  };
  const flags = (name: string) => (name === 'shop' ? ['--containers', 'builtin'] : []);
  site = await startDeployment({ network: { add }, flags });
  box = await prepareSite(site, cases);
  observer = observeBuiltin(join(box.directory, 'container'));
  const { server, token } = await site.target('root');
  for (const name of PROBE_IMAGES) {
    const archive = join(site.directory, 'image.tar');
    await engine.docker('save', '-o', archive, name);
    const push = ['image', 'push', name, '--archive', archive];
    expect(await site.cli('--server', server, '--token', token, ...push)).toMatchObject({
      exitCode: 0,
    });
  }
  const tool = tendrilTool(site, engine.dockerHost, cases, expectedOf);
  const directory = join(site.directory, 'cases');
  results = await new CaseRunner(tool, { observer, directory }).run(cases);
  instances = await site.api('root').instances();
}, HANG_MS);

afterAll(async () => {
  try {
    const api = site.api('root');
    for (const { name } of await api.resources(applicationKind, true))
      await api.deleteResource(applicationKind, name);
    for (const name of ['till', 'stock'])
      await site.cli('--context', 'root', 'delete', 'service', name);
    const isEmpty = async () => (await observer.list()).length === 0;
    await site.until('the box has removed all containers', isEmpty, 180_000);
    await box.stop();
  } finally {
    await engine?.stop();
    await site?.abandon();
    await network?.close();
  }
}, HANG_MS);

test.each(cases)('$name behaves as under Docker Compose', (project) => {
  const reasons = instances.filter(({ service }) => service.startsWith(`${project.name}-`));
  const context = reasons.map(({ id, reason, state }) => `${id} is ${state}: ${reason}`);
  expect(results.get(project.name), context.join('\n')).toEqual(expectedOf(project));
});

test('every service becomes ready, even if nothing listens on its ports', () =>
  untilAllReady(site));

test('a container reaches a closed port of a service that it uses', {
  timeout: 180_000,
}, async () => {
  const ports = [{ name: 'http', containerPort: 80, reach: 'services' }];
  const specs = {
    stock: { command: ['probe', 'serve 80 apples'], ports },
    till: {
      command: ['probe', 'fetch stock'],
      uses: [{ service: 'stock' }],
      networks: [{ name: 'front' }],
    },
  };
  for (const [name, fields] of Object.entries(specs)) {
    const spec = { runtime: 'container', image: 'probe:1', ...fields };
    const text = JSON.stringify({
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name },
      spec,
    });
    const applied = await site.cliWithInput(text, '--context', 'root', 'apply', '-f', '-');
    expect(applied, applied.stderr).toMatchObject({ exitCode: 0 });
  }
  const hasResponse = async () =>
    (await observeAll()).some(({ view }) => view.output.join() === 'stock: apples,done');
  await site.until('the till has a response', hasResponse, 120_000);
});

test('no container is restarted after a crash of Tendril', { timeout: 180_000 }, async () => {
  const before = await observeAll();
  await box.kill();
  await box.start();
  await untilAllReady(site, 'shop');
  expect(await observeAll()).toEqual(before);
});
