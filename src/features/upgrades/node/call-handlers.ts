import { handle, type NodeCallHandler } from '../../../io/node-server.ts';
import type { NodeCallContext } from '../../../server/worker/call-handlers.ts';
import { ORDER_UPGRADE } from '../core/node-calls.ts';

export function createUpgradeHandlers({
  driver,
  openUpgrader,
}: NodeCallContext): NodeCallHandler[] {
  if (openUpgrader === undefined) return [];
  return [
    handle(ORDER_UPGRADE, async (order) =>
      (await openUpgrader()).carryOut(order, (blob) => driver.artifacts.fetch(blob)),
    ),
  ];
}
