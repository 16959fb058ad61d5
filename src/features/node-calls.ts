/** The handlers with which a node responds to the calls of features. */
import type { NodeCallHandler } from '../io/node-server.ts';
import type { NodeCallContext } from '../server/worker/call-handlers.ts';
import { createArtifactHandlers } from './artifacts/node/call-handlers.ts';
import { createDebugHandlers } from './debug/node/call-handlers.ts';
import { createUpgradeHandlers } from './upgrades/node/call-handlers.ts';

export const FEATURE_CALL_HANDLERS: readonly ((node: NodeCallContext) => NodeCallHandler[])[] = [
  createArtifactHandlers,
  createDebugHandlers,
  createUpgradeHandlers,
];
