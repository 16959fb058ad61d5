/**
 * Reboots on a replica: checks and audits each step, and passes it to the node.
 *
 *  - reboot/forced-without-quorum: Without a quorum, no instance moves and no update lock closes.
 *    So a reboot needs `isForced`, and is refused if a lock is known to cover the node.
 */
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { isRebooting } from '../../../core/model/conditions.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { callNode } from '../../../io/node-client.ts';
import { dialChild } from '../../../server/orchestrator/dial-child.ts';
import type {
  ReplicaFeature,
  ReplicaFeatureComponents,
} from '../../../server/orchestrator/replica-feature.ts';
import { findMachineHold } from '../../../services/maintenance/core/machine-hold.ts';
import { isLockedElsewhere } from '../../../services/update-locks/core/handshake.ts';
import { createRebootApi } from '../api/index.ts';
import { findRebootObstacle, hasMovingInstances } from '../core/checks.ts';
import { ORDER_REBOOT, type RebootOrder, type RebootView } from '../core/schema.ts';

const UNGUARDED = 'no instance can move, and other nodes may hold update locks or be rebooting';

export const rebootsOnReplica: ReplicaFeature = {
  create: (components) => ({ api: createRebootApi((...step) => passStep(components, ...step)) }),
};

async function passStep(
  components: ReplicaFeatureComponents,
  node: string,
  order: RebootOrder,
  user: UserBackend,
): Promise<RebootView> {
  const { clock, core, group } = components;
  const { isForced, isNow } = order;
  const context = core.viewContext(clock.nowMs());
  const kind = context.state.children.get(node)?.record.kind;
  if (kind === undefined) throw new CodedError('not_found', `node ${node}`);
  if (kind !== 'node')
    throw new CodedError('conflict', `${node} is a site; name one of its nodes as ${node}/NODE`);
  const sole = components.soleNode();
  const isCutOff = !core.leads || !group.hasQuorum;
  const via = core.viaOf(node);
  const isLinked = core.hasSession(node) && (via === null || group.connected.includes(via));
  if (isCutOff && !isLinked && sole?.name !== node)
    throw new CodedError('no_quorum', `this replica does not reach ${node}`);
  const dial = sole?.dial ?? ((child: string) => dialChild(components, child));
  const send = (step: RebootOrder['step']) =>
    callNode({ clock, dial }, node, ORDER_REBOOT, { ...order, step });
  const hold = isNow ? undefined : findMachineHold(context);
  const step = hold ? 'status' : order.step;
  const isLocked = isLockedElsewhere(context, node);
  let isAnnounced = isRebooting(context.observations.children.get(node)?.summary);
  if (isCutOff && step !== 'status') {
    // With `no_quorum`, the command tries the other replicas, which may have a majority.
    if (!core.isInformed)
      throw new CodedError(
        'no_quorum',
        'this replica has not heard from a leader since it started',
      );
    if (!isForced) throw new CodedError('no_quorum', `${UNGUARDED}; add --force to reboot anyway`);
    const now = await send('status');
    if (isLocked || now.isLocked)
      throw new CodedError(
        'conflict',
        `an update lock covers ${node}, and only a leader closes it`,
      );
    isAnnounced = now.phase !== 'idle';
  }
  const obstacle = step === 'status' ? null : findRebootObstacle(context, node, isForced);
  if (obstacle !== null) throw new CodedError('conflict', obstacle);
  const isSettled = isAnnounced && (isCutOff || !hasMovingInstances(context, node));
  if (step === 'reboot' && !isAnnounced)
    throw new CodedError('conflict', `${node} has not announced a reboot`);
  if (step === 'reboot' && isLocked)
    throw new CodedError('conflict', `an update lock covers an instance on ${node}`);
  if (step === 'reboot' || (step === 'announce' && !isAnnounced)) {
    const action = step === 'reboot' ? 'reboot' : 'announce-reboot';
    const details = { ...(isNow && { now: 'true' }) };
    await user.recordAction({ action, subject: `node/${node}`, details });
  }
  const report = await send(step);
  return {
    ...report,
    isLocked: isLocked || report.isLocked,
    isSettled: isSettled && !report.waitsFor,
    hold,
  };
}
