/** Backups on a node. Their code loads when the node has data, or for a call. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '../../../core/base/assert.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import type { InstanceHook } from '../../../drivers/agent/instance-hooks.ts';
import { logDefect } from '../../../drivers/log-defect.ts';
import type { NodeFeature } from '../../../server/worker/node-feature.ts';
import { listStagedMigrations, orderOf } from '../core/policy.ts';
import { copiesOnNode } from './copies/agent.ts';
import type { NodeBackups } from './node-backups.ts';

const CHECK_MS = 20_000;
const NEW_DATA_MS = 50;

export const backupsOnNode: NodeFeature = {
  create({ clock, features, logger, role }, { machine, profile }) {
    const { openCopies } = features.get(copiesOnNode);
    const directory = join(machine.directory, 'backups');
    let agent: AgentDriver | undefined;
    let backups: Promise<NodeBackups> | undefined;
    let loaded: NodeBackups | undefined;
    let cancelTimer = () => {};
    /** The ids of the data that has been reported. */
    const seen = new Set<string>();
    const load = () => {
      const orchestrator = role.type === 'replica' ? role.driver.core : undefined;
      const components = { agent: must(agent, 'the agent'), clock, logger, openCopies };
      const init = { directory, node: profile.name, startedWithParent: Boolean(profile.parent) };
      backups ??= import('./node-backups.ts').then(({ NodeBackups }) => {
        loaded = new NodeBackups({ ...components, orchestrator }, init);
        return loaded;
      });
      return backups;
    };
    const checkIn = (ms: number) => {
      cancelTimer();
      cancelTimer = clock.startTimer(ms, check);
    };
    const check = () => {
      checkIn(CHECK_MS);
      if (!backups && seen.size === 0) return;
      load()
        .then((one) => one.check())
        .catch((error: unknown) => logDefect(logger, error, 'checking backups'));
    };
    const mayNeedSnapshot = (assignment: Assignment) =>
      orderOf(assignment).beforeUpdate ??
      listStagedMigrations(agent?.core.assignments ?? []).length > 0;
    let isRunning = false;
    const hook: InstanceHook = {
      async stage(request, declared) {
        if (mayNeedSnapshot(declared))
          await (await (await load()).loadUpdateSnapshots(declared)).stage(declared);
        return request;
      },
      async prepare(request) {
        await (await backups)?.findUpdateSnapshots(request.assignment)?.prepare(request);
        return request;
      },
      async restore() {
        if (existsSync(directory)) await (await load()).open();
        isRunning = true;
        checkIn(CHECK_MS);
      },
    };
    return {
      agentCreated(created) {
        agent = created;
        created.volumes.findBackupStatus = (data) => {
          const status = loaded?.findStatus(data);
          // `apply --wait` should learn whether new data is protected.
          if (!status && !seen.has(data.id) && isRunning) checkIn(NEW_DATA_MS);
          seen.add(data.id);
          return status;
        };
      },
      createInstanceHooks: ({ home }) => (home.uid === machine.uid ? [hook] : []),
      loadCallHandlers: async () => (await import('./call-handlers.ts')).createBackupHandlers(load),
      async stop() {
        isRunning = false;
        cancelTimer();
        (await backups)?.stop();
      },
    };
  },
};
