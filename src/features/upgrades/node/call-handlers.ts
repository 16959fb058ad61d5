import { handle, type NodeCallHandler } from '../../../io/node-server.ts';
import type { ArtifactLoader } from '../../artifacts/node/artifact-loader.ts';
import { ORDER_UPGRADE } from '../core/node-calls.ts';
import type { Upgrader } from './upgrader.ts';

export function createUpgradeHandlers(
  openUpgrader: () => Promise<Upgrader>,
  artifacts: Pick<ArtifactLoader, 'fetchPackage'>,
): NodeCallHandler[] {
  return [
    handle(ORDER_UPGRADE, async (order) =>
      (await openUpgrader()).carryOut(order, (...wanted) => artifacts.fetchPackage(...wanted)),
    ),
  ];
}
