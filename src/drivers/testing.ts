/** A runtime and a node for tests of the drivers. Tests replace the parts that they are about. */

import { systemClock } from '../adapters/system-clock/clock.ts';
import { MachineLoop } from '../async/machine-loop.ts';
import { writeStoredAssignments } from '../core/agent/stored-assignments.ts';
import { Prng } from '../core/base/prng.ts';
import { ok } from '../core/base/result.ts';
import type { Assignment } from '../core/model/messages/messages.ts';
import { silentLogger } from '../ports/logger.ts';
import { withoutRules } from '../ports/network-rules.ts';
import type { Runtime } from '../ports/runtime.ts';
import { MovedUsers } from '../services/self-organising/node/moved-users.ts';
import { noDevices } from '../sim/memory/devices.ts';
import { MemoryLatencyProbe } from '../sim/memory/latency-probe.ts';
import { MemoryNodeFiles } from '../sim/memory/node-files.ts';
import { noSecrets } from '../sim/memory/secrets.ts';
import { noVolumeFolders } from '../sim/memory/volume-folders.ts';
import { AgentDriver } from './agent/agent-driver.ts';
import type { AgentDriverComponents } from './agent/agent-driver-components.ts';

const nothing = (): undefined => undefined;

export function testRuntime(more: Partial<Runtime>): Runtime {
  return {
    name: 'process',
    detect: async () => ({ available: true, detail: '' }),
    open: async () => undefined,
    list: async () => [],
    start: async () => [],
    closedPorts: async () => [],
    listeningProcess: async () => null,
    changeFiles: async () => true,
    measure: async () => null,
    execute: () => Promise.reject(new Error('no command runs in this test')),
    stop: async () => undefined,
    remove: async () => undefined,
    logs: async function* () {},
    readFile: async function* () {},
    close: async () => undefined,
    ...more,
  };
}

/** A node without a parent. Its disk has these assignments. */
export function testDriver(
  assignments: readonly Assignment[],
  more: Partial<AgentDriverComponents>,
): AgentDriver {
  const saved = { epoch: 'e', version: 1, assignments, refused: [], leaving: [] };
  let lastPort = 0;
  return new AgentDriver(
    {
      clock: systemClock,
      loop: new MachineLoop({ clock: more.clock ?? systemClock, logger: silentLogger }),
      store: {
        read: async (name) =>
          name === 'assignments.json'
            ? new TextEncoder().encode(writeStoredAssignments(saved))
            : null,
        write: async () => undefined,
        remove: async () => undefined,
      },
      runtimes: [],
      meter: {
        load: () => 0,
        freeDiskBytes: () => 1e12,
        resourceUse: async () => ({ cpu: 0, memory: 0, disk: 0 }),
        nodeUse: () => ({ cpu: 0, memory: 0, disk: 0 }),
      },
      countConnections: async () => 0,
      movedUsers: new MovedUsers(),
      loadUserSockets: () => Promise.reject(new Error('no sockets in this test')),
      openLatencyProbe: async () =>
        new MemoryLatencyProbe(() => ({ connected: [], roundTrips: [] })),
      startNotes: { read: () => ({ crashes: new Map(), unready: new Set() }), write: nothing },
      removedOutputs: { keep: async () => undefined, ids: () => [], read: () => null },
      services: {
        connect: () => Promise.reject(new Error('no service is used')),
        forget: nothing,
        readRemoteUsers: async () => new Map(),
        listen: () => Promise.reject(new Error('no service is used')),
        join: nothing,
        abort: nothing,
      },
      networkRules: withoutRules('in a test'),
      hostPorts: { pick: async () => ++lastPort, isBound: async () => false },
      secrets: noSecrets,
      volumes: noVolumeFolders,
      devices: noDevices,
      httpProbe: { get: async () => ok(200) },
      parent: {
        uplink: { open: nothing, send: nothing, reopen: nothing, close: async () => undefined },
        newSessionId: () => 's',
      },
      featureHooks: [],
      contents: {
        store: {
          read: async () => null,
          write: async () => undefined,
          remove: async () => undefined,
        },
        files: new MemoryNodeFiles(),
      },
      logger: silentLogger,
      onStreamRequest: nothing,
      onImageRetention: nothing,
      onFailure: (error) => {
        throw error;
      },
      ...more,
    },
    {
      name: 'n1',
      software: 'test',
      architecture: 'amd64',
      runtimes: ['process'],
      labels: {},
      position: undefined,
      total: { cpuMilli: 1_000, memoryBytes: 2 ** 30, diskBytes: 1e12 },
      random: new Prng(1),
    },
    () => 'localhost',
  );
}
