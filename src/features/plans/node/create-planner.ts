/** Connects a planner to a replica's children, checks, images and Compose projects. */
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { childView } from '../../../core/orchestrator/views/views.ts';
import { RequestChecker } from '../../../drivers/orchestrator/request-checker.ts';
import { callNode } from '../../../io/node-client.ts';
import { dialChild } from '../../../server/orchestrator/dial-child.ts';
import type { ReplicaFeatureComponents } from '../../../server/orchestrator/replica-feature.ts';
import { APPLICATION_KIND } from '../../../services/applications/core/records.ts';
import { findStaleSites } from '../../../services/applications/core/site-conversions.ts';
import { type ComposeHooks, composeOnReplica } from '../../compose/node/replica.ts';
import { imagesOnReplica } from '../../images/node/replica.ts';
import { encodeRehearsal, REHEARSE } from '../core/call.ts';
import type { PlanRun } from './plan-run.ts';
import { Planner } from './planner.ts';

export function createPlanner(components: ReplicaFeatureComponents): Planner {
  const { clock, core, features, group, identity, reserve } = components;
  const images = features.get(imagesOnReplica);
  const dial = (child: string) => dialChild(components, child);
  const isReserveLow = () => reserve.isLow && group.otherVoters.length === 0;
  const checks = { clock, hooks: features.all, cipher: () => identity.cipher, isReserveLow };
  return new Planner({
    clock,
    core,
    callChild: (child, request, options) =>
      callNode({ clock, dial }, child, REHEARSE, encodeRehearsal(request), options),
    async prepare(copy, request) {
      const views = copy.viewContext(clock.nowMs());
      const children = () => [...copy.state.children.keys()].map((name) => childView(name, views));
      const checker = new RequestChecker({ ...checks, driver: { core: copy }, children }, null);
      const result = checker.precheck(request);
      return result && !result.ok ? result : checker.prepare(request, true);
    },
    followUp: async (state, run) =>
      identity.cipher ? convertProjects(state, features.get(composeOnReplica), run) : [],
    async measure({ blob, image, service }, state, signal) {
      const namespace = namespaceOf(service);
      if (blob)
        return { [blob.sha256]: blob.folder ? sizeOfFolder(state, namespace, blob) : blob.bytes };
      if (!image?.digest) return null;
      const { architecture, digest, name } = image;
      return images
        .measure({ namespace, digest, architecture }, name, signal)
        .catch((error: unknown) => {
          if (error instanceof CodedError) return null;
          throw error;
        });
    },
  });
}

/** A changed value reaches a per-site Compose project only when the project is converted again. */
async function convertProjects(
  state: OrchestratorState,
  { converter }: ComposeHooks,
  run: PlanRun,
) {
  const requests: ClientRequest[] = [];
  for (const { name } of state.resourcesOf(APPLICATION_KIND)) {
    if (findStaleSites(state, name).length === 0) continue;
    const due = await run.waitFor((signal) => converter.convertStale(state, name, signal));
    if (due) requests.push(due.request);
  }
  return requests;
}

function sizeOfFolder(state: OrchestratorState, namespace: string, { sha256 }: BlobReference) {
  // The cast is safe, because the spec was parsed with the schema of its kind.
  const artifact = state
    .resourcesOf('Artifact')
    .find(
      ({ name, spec }) =>
        namespaceOf(name) === namespace && (spec as BlobReference).sha256 === sha256,
    );
  return artifact?.folderBytes ?? null;
}
