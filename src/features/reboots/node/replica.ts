/** Reboots on a replica: checks and audits each step, and passes it to the node. */
import { isRebooting } from '../../../core/model/conditions.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { callNode } from '../../../io/node-client.ts';
import { dialChild } from '../../../server/orchestrator/dial-child.ts';
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { findMachineHold } from '../../../services/maintenance/core/machine-hold.ts';
import { isLockedElsewhere } from '../../../services/update-locks/core/handshake.ts';
import { createRebootApi } from '../api/index.ts';
import { findRebootObstacle, hasMovingInstances } from '../core/checks.ts';
import { ORDER_REBOOT } from '../core/schema.ts';

export const rebootsOnReplica: ReplicaFeature = {
  create: (components) => ({
    api: createRebootApi(async (node, order, user) => {
      const { clock, core } = components;
      const { isForced, isNow } = order;
      const context = core.viewContext(clock.nowMs());
      const kind = context.state.children.get(node)?.record.kind;
      if (kind === undefined) throw new CodedError('not_found', `node ${node}`);
      if (kind !== 'node')
        throw new CodedError(
          'conflict',
          `${node} is a site; name one of its nodes as ${node}/NODE`,
        );
      const hold = isNow ? undefined : findMachineHold(context);
      const step = hold ? 'status' : order.step;
      const obstacle = step === 'status' ? null : findRebootObstacle(context, node, isForced);
      if (obstacle !== null) throw new CodedError('conflict', obstacle);
      const isAnnounced = isRebooting(context.observations.children.get(node)?.summary);
      const isSettled = isAnnounced && !hasMovingInstances(context, node);
      if (step === 'reboot' && !isAnnounced)
        throw new CodedError('conflict', `${node} has not announced a reboot`);
      const isLocked = isLockedElsewhere(context, node);
      if (step === 'reboot' && isLocked)
        throw new CodedError('conflict', `an update lock covers an instance on ${node}`);
      if (step === 'reboot' || (step === 'announce' && !isAnnounced)) {
        const action = step === 'reboot' ? 'reboot' : 'announce-reboot';
        const details = { ...(isNow && { now: 'true' }) };
        await user.recordAction({ action, subject: `node/${node}`, details });
      }
      const dial = (child: string) => dialChild(components, child);
      const report = await callNode({ clock, dial }, node, ORDER_REBOOT, { ...order, step });
      return { ...report, isLocked: isLocked || report.isLocked, isSettled, hold };
    }),
  }),
};
