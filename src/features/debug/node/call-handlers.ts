import { handle, type NodeCallHandler } from '../../../io/node-server.ts';
import type { OwnLogReader } from '../api/node-log.ts';
import { READ_NODE_LOG, READ_TOP } from '../core/node-calls.ts';
import type { NodeDebuggerComponents } from './node-debugger.ts';

export function createDebugHandlers(
  components: NodeDebuggerComponents,
  readLog: OwnLogReader['read'],
): NodeCallHandler[] {
  return [
    handle(READ_NODE_LOG, readLog),
    handle(READ_TOP, async () => {
      const { NodeDebugger } = await import('./node-debugger.ts');
      return new NodeDebugger(components).top();
    }),
  ];
}
