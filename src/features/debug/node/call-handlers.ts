import { handle, type NodeCallHandler } from '../../../io/node-server.ts';
import type { NodeCallContext } from '../../../server/worker/call-handlers.ts';
import { READ_TOP } from '../core/node-calls.ts';

export function createDebugHandlers({ clock, driver, logger }: NodeCallContext): NodeCallHandler[] {
  return [
    handle(READ_TOP, async () => {
      const { NodeDebugger } = await import('./node-debugger.ts');
      return new NodeDebugger({ clock, driver, logger }).top();
    }),
  ];
}
