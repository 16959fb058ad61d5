/**
 * Deletes a volume in three steps: marks its record, deletes the data at the child, and deletes the
 * record. After a failure the mark stays, so no instance starts with a part of the data, and the
 * same request finishes the deletion.
 */

import { CodedError } from '../../core/model/errors.ts';
import type { ClientRequest, RequestOutcome } from '../../core/model/requests.ts';
import { ownerInCluster } from '../../core/model/spec/volume.ts';
import type { Sender } from '../../core/model/views/audit.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import type { CallNode } from '../../io/node-client.ts';
import { DELETE_VOLUME } from '../core/node-calls.ts';
import { whyKept } from '../core/volume-requests.ts';

export interface VolumeDeletionComponents {
  readonly driver: OrchestratorDriver;
  readonly callNode: CallNode;
}

/**
 * Deletes the volume on all children where no instance needs it. Rejects with a CodedError if there
 * is no such child, or if one of them does not respond. For `owner`, see `volumeOwner`.
 */
export async function deleteVolume(
  { callNode, driver }: VolumeDeletionComponents,
  { name, owner, sender }: { owner: string; name: string; sender: Sender | undefined },
  isReachable: (child: string) => boolean,
): Promise<RequestOutcome> {
  const { state } = driver.core;
  const records = state.volumes.of(owner).filter((one) => one.name === `${owner}/${name}`);
  const children = [...new Set(records.map(({ child }) => child))];
  const reasons = children.flatMap((child) => whyKept(state, owner, name, child) ?? []);
  if (reasons.length === children.length)
    throw reasons[0] === undefined
      ? new CodedError('not_found', `volume ${owner}/${name}`)
      : new CodedError('conflict', reasons[0]);
  for (const child of children) {
    if (whyKept(state, owner, name, child) !== null) continue;
    const kind = state.children.get(child)?.record.kind;
    // Check that the child is reachable before marking the volume for deletion, because the mark
    // cannot be undone.
    if (kind && !isReachable(child))
      throw new CodedError('unavailable', `${child} is not connected`);
    await submit(driver, { type: 'beginVolumeDeletion', owner, name, child }, sender);
    const volume = `${kind === 'cluster' ? ownerInCluster(owner) : owner}/${name}`;
    // A removed machine keeps its files.
    if (kind) await callNode(child, DELETE_VOLUME, { name: volume });
    await submit(driver, { type: 'deleteVolume', owner, name, child });
  }
  return { effect: 'deleted', name: `${owner}/${name}` };
}

async function submit(
  driver: OrchestratorDriver,
  request: ClientRequest,
  sender?: Sender,
): Promise<void> {
  const answer = await driver.submit(request, undefined, sender);
  if (!answer.ok) throw new CodedError(answer.error.code, answer.error.what);
}
