/**
 * The projects in test/compose/cases behave under Tendril as they did under Docker Compose. They
 * are applied at the root, and run together at a site with one box.
 */
import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { loadCases, recordPathOf } from '../compose/cases.ts';
import { startProbeEngine } from '../compose/probe-engine.ts';
import {
  type CaseResult,
  CaseRunner,
  type ComposeTool,
  runTool,
  selectionFlags,
} from '../compose/run-cases.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import type { DockerRig } from '../rig/docker.ts';
import { Network, type NetworkHost } from '../rig/network.ts';
import { PROGRAM } from '../rig/tendril-process.ts';

const HANG_MS = 900_000;
const cases = loadCases();
const recorded = new Map<string, CaseResult>(
  cases.map((project) => [project.name, parse(readFileSync(recordPathOf(project), 'utf8'))]),
);
let network: Network;
let engine: DockerRig;
let site: Deployment;
let results: ReadonlyMap<string, CaseResult>;

const tendril: ComposeTool = {
  async up(project, { cwd, env }) {
    const flags = [
      ...selectionFlags(project),
      ...(project.files.length === 0 ? ['-f', 'compose.yaml'] : []),
      ...(project.siteValues ? ['--per-site'] : []),
    ];
    await runTool([process.execPath, PROGRAM, '--context', 'root', 'apply', '--yes', ...flags], {
      cwd,
      env: { ...env, TENDRIL_CONFIG: site.env.TENDRIL_CONFIG ?? '' },
    });
    // A real site cannot read the user's folder, so its files must have been sent along.
    await rm(cwd, { recursive: true });
  },
  serviceOf({ name }, { Labels }) {
    const service = Labels['tendril.service']?.replace(/^parent:/, '');
    return service?.startsWith(`${name}-`) ? service.slice(name.length + 1) : null;
  },
  // Polling the engine for all projects is much cheaper than one `apply --wait` for each.
  isSettled: ({ name }, phase, view) => isDeepStrictEqual(view, recorded.get(name)?.[phase]),
};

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
  results = await new CaseRunner(tendril, init).run(cases);
}, HANG_MS);

afterAll(async () => {
  // Stopping the engine removes all containers at once, which is faster than deleting each project.
  await Promise.all([...(site?.processes.values() ?? [])].map((one) => one.kill()));
  await engine?.stop();
  await site?.abandon();
  await network?.close();
}, HANG_MS);

test.each(cases)('$name behaves as under Docker Compose', ({ name }) => {
  expect(results.get(name)).toEqual(recorded.get(name));
});
