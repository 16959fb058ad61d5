import type { NodeCall } from '../../../core/model/messages/node-call.ts';
import {
  type UpgradeOrder,
  type UpgradeReport,
  upgradeOrderSchema,
  upgradeReportSchema,
} from './schema.ts';

/**
 * Sends a worker the next step of its upgrade. The worker responds first, and then performs the
 * step.
 */
export const ORDER_UPGRADE: NodeCall<UpgradeOrder, UpgradeReport> = {
  method: 'POST',
  path: '/v1/upgrade',
  input: upgradeOrderSchema,
  output: upgradeReportSchema,
  timeoutMs: 20_000,
};
