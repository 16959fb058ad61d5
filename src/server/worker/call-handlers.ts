/** The handlers for the calls of a node's parent. A node loads them with the first call. */
import { READ_LOGS, READ_MATCHES } from '../../core/model/messages/logs-call.ts';
import { SEARCH_LOGS } from '../../core/model/views/log-search.ts';
import { DELETE_VOLUME } from '../../data/core/node-calls.ts';
import type { AgentDriver } from '../../drivers/agent/agent-driver.ts';
import { handle, type NodeCallHandler } from '../../io/node-server.ts';
import { LIST_CONNECTIONS } from '../../services/connections/core/node-calls.ts';
import type { AgentConnections } from '../../services/connections/node/agent-connections.ts';
import type { NodeLogs, NodeLogsComponents } from './node-logs.ts';
import { NodeSearch } from './node-search.ts';

interface CallHandlerComponents {
  readonly driver: AgentDriver;
  readonly logs: NodeLogs;
  readonly outputs: NodeLogsComponents;
  readonly connections: AgentConnections;
}

export function createCallHandlers(components: CallHandlerComponents): readonly NodeCallHandler[] {
  const { connections, driver, logs, outputs } = components;
  return [
    ...createLogHandlers(outputs, logs),
    handle(LIST_CONNECTIONS, async () => driver.networks.views(await connections.views())),
    handle(DELETE_VOLUME, async ({ name }) => {
      const [owner = '', volume = ''] = name.split('/');
      await driver.volumes.remove(owner, volume);
      return {};
    }),
  ];
}

export function createLogHandlers(outputs: NodeLogsComponents, logs: NodeLogs): NodeCallHandler[] {
  const search = new NodeSearch(outputs, logs);
  return [
    handle(READ_LOGS, ({ follow = false, id, previous, sinceMs, tail, timestamps }, signal) =>
      logs.read(id, { follow, tailLines: tail, sinceMs, timestamps, previous, signal }),
    ),
    handle(READ_MATCHES, ({ follow = false, id, node: _, tail, ...selection }, signal) =>
      search.readMatches(id, { ...selection, follow, tailLines: tail, signal }),
    ),
    handle(SEARCH_LOGS, (input, signal) => search.search(input, signal)),
  ];
}
