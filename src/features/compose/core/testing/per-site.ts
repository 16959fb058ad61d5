/** Sends a per-site project through the steps of the command line, the API and the leader. */
import type { Permission } from '../../../../core/access/permissions.ts';
import { assert, must } from '../../../../core/base/assert.ts';
import { ok, type Result } from '../../../../core/base/result.ts';
import type { Declaration } from '../../../../core/kinds/kind.ts';
import type { ErrorDetail } from '../../../../core/model/errors.ts';
import type { ClientRequest } from '../../../../core/model/requests.ts';
import { API_VERSION } from '../../../../core/model/spec/service.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { applicationKind } from '../../../../services/applications/core/kind.ts';
import type { ProjectSource } from '../../../../services/applications/core/project-source.ts';
import {
  type ApplicationSpec,
  applicationSchema,
} from '../../../../services/applications/core/schema.ts';
import { cipher } from '../../../../services/values/core/testing/fleet.ts';
import { type ConversionSteps, runConversionJob } from '../conversion-job.ts';
import { convertStaleSites, expandProject } from '../convert-sites.ts';
import { packProject } from '../pack-project.ts';
import { createTree, type ProjectEntries } from './convert.ts';

export interface ProjectOptions {
  readonly labels?: Readonly<Record<string, string>>;
  readonly shell?: Readonly<Record<string, string>>;
  readonly entries?: ProjectEntries;
  readonly hostPermissions?: readonly Permission[];
}

/** Runs a conversion to its end, and counts the steps. */
export function finish<Value>(steps: ConversionSteps<Value>): { value: Value; count: number } {
  const transmit = <Data>(data: Data): Data => JSON.parse(JSON.stringify(data));
  let step = steps.next();
  let count = 0;
  const sources = new Map<ProjectSource, ProjectSource>();
  for (; !step.done; count += 1) {
    const source = sources.getOrInsertComputed(step.value.source, transmit);
    step = steps.next(transmit(runConversionJob({ ...transmit(step.value), source })));
  }
  return { value: step.value, count };
}

/** The manifest of the project `shop`, as `apply --per-site` sends it. */
export function packShop(text: string, { entries, labels = {}, shell = {} }: ProjectOptions = {}) {
  const packed = packProject({
    tree: createTree({ ...entries, 'compose.yaml': text }),
    files: [{ path: 'compose.yaml', text }],
    variables: { shell },
    folderName: 'shop',
    target: { isPerSite: true, labels },
  });
  assert(packed.ok, JSON.stringify(packed));
  const header = { apiVersion: API_VERSION, kind: 'Application', metadata: { name: 'shop' } };
  return applicationSchema.parse({ ...header, spec: { source: packed.value.source } });
}

export function expandShop(
  state: OrchestratorState,
  text: string,
  options: ProjectOptions = {},
): Result<Declaration<ApplicationSpec>, readonly ErrorDetail[]> {
  const context = {
    cipher,
    hostPermissions: options.hostPermissions ?? [],
    resources: state,
    state,
  };
  const { value } = finish(expandProject(packShop(text, options), context));
  if (!value.ok) return value;
  const declaration = { name: 'shop', labels: {}, spec: value.value };
  return ok(must(applicationKind.seal?.(declaration, cipher), 'a sealed application'));
}

/** The request that the leader would propose now, or null. */
export function reconvertShop(state: OrchestratorState): ClientRequest | null {
  return finish(convertStaleSites(state, 'shop', cipher)).value?.request ?? null;
}
