import { handle, type NodeCallHandler } from '../../../io/node-server.ts';
import { READ_TOP } from '../core/node-calls.ts';
import type { NodeDebuggerComponents } from './node-debugger.ts';

export function createDebugHandlers(components: NodeDebuggerComponents): NodeCallHandler[] {
  return [
    handle(READ_TOP, async () => {
      const { NodeDebugger } = await import('./node-debugger.ts');
      return new NodeDebugger(components).top();
    }),
  ];
}
