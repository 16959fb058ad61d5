/** Runs the cases with Tendril, and says what it should do with them. */
import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { parse } from 'yaml';
import type { InstanceView } from '../../src/core/model/views/views.ts';
import type { Deployment } from '../rig/deployment.ts';
import { PROGRAM } from '../rig/tendril-process.ts';
import { type ComposeCase, recordPathOf } from './cases.ts';
import { type CaseResult, type ComposeTool, runTool, selectionFlags } from './run-cases.ts';

/** The bit of this capability in the masks of /proc/PID/status (capabilities(7)). */
const MKNOD = 1n << 27n;

/** Returns what Docker Compose did, apart from the capability that Tendril drops. */
export function expectedResultOf(project: ComposeCase): CaseResult {
  // The engine takes both spellings of this option, and Tendril always sends the short one.
  const record = readFileSync(recordPathOf(project), 'utf8').replace(
    /(no-new-privileges):true/,
    '$1',
  );
  if (project.name !== 'field-default-capabilities') return parse(record);
  const reduce = (mask: string) =>
    (BigInt(`0x${mask}`) & ~MKNOD).toString(16).padStart(mask.length, '0');
  return parse(record.replace(/[\da-f]{16}/, reduce));
}

/** Applies the projects at the root of `site`. The engine at `dockerHost` builds their images. */
export function tendrilTool(
  site: Deployment,
  dockerHost: string,
  cases: readonly ComposeCase[],
  expectedOf = expectedResultOf,
): ComposeTool {
  const expected = new Map(cases.map((project) => [project, expectedOf(project)]));
  // A context would learn a second address, and give up on each after 2 s of a busy machine.
  const target = site.target('root');
  return {
    async up(project, { cwd, env }) {
      const { server, token } = await target;
      const flags = [
        ...['--server', server, '--token', token, '--yes'],
        ...selectionFlags(project),
        // Like `docker compose` without `-f`, this also reads the override file.
        ...(project.files.length === 0 ? ['-f', '.'] : []),
        ...(project.siteValues ? ['--per-site'] : []),
      ];
      await runTool([process.execPath, PROGRAM, 'apply', ...flags], {
        cwd,
        env: { ...env, DOCKER_HOST: dockerHost, TENDRIL_CONFIG: site.env.TENDRIL_CONFIG ?? '' },
      });
      // A real site cannot read the user's folder, so its files must have been sent along.
      await rm(cwd, { recursive: true });
    },
    serviceOf({ name }, { Labels }) {
      const service = Labels['tendril.service']?.replace(/^parent:/, '');
      return service?.startsWith(`${name}-`) ? service.slice(name.length + 1) : null;
    },
    // Polling the engine for all projects is much cheaper than one `apply --wait` for each.
    isSettled: (project, phase, view) => isDeepStrictEqual(view, expected.get(project)?.[phase]),
  };
}

/** Adds a site with one box and the values of the cases. Returns the box. */
export async function prepareSite(site: Deployment, cases: readonly ComposeCase[]) {
  const box = await site.addOrchestrator('shop', 'root', true);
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
  return box;
}

export async function untilAllReady(site: Deployment, at = 'root'): Promise<void> {
  // The health check of this service fails on purpose.
  const isReady = ({ service, state }: InstanceView) =>
    ['RUNNING', 'COMPLETED'].includes(state) || service.endsWith('depends-started-db');
  const areAllReady = async () => (await site.api(at).instances()).every(isReady);
  await site.until('all instances are ready', areAllReady, 60_000);
}
