/** Backups on a node. Their code loads when an assignment has a backup policy, or for a call. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '../../../core/base/assert.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { backupSettingsOf } from '../../../data/core/backup-settings.ts';
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import type { InstanceHook } from '../../../drivers/agent/instance-hooks.ts';
import { logDefect } from '../../../drivers/log-defect.ts';
import type { NodeFeature } from '../../../server/worker/node-feature.ts';
import { copiesOnNode } from './copies/agent.ts';
import type { NodeBackups } from './node-backups.ts';

const CHECK_MS = 20_000;

export const backupsOnNode: NodeFeature = {
  create({ clock, features, logger }, { machine, profile }) {
    const { openCopies } = features.get(copiesOnNode);
    const directory = join(machine.directory, 'backups');
    let agent: AgentDriver | undefined;
    let backups: Promise<NodeBackups> | undefined;
    let cancelTimer = () => {};
    const load = () => {
      const components = { agent: must(agent, 'the agent'), clock, logger, openCopies };
      backups ??= import('./node-backups.ts').then(
        ({ NodeBackups }) => new NodeBackups(components, { directory, node: profile.name }),
      );
      return backups;
    };
    const settings = () =>
      agent?.core.assignments.flatMap(({ spec }) => backupSettingsOf(spec)) ?? [];
    const check = () => {
      cancelTimer = clock.startTimer(CHECK_MS, check);
      if (!backups && settings().length === 0 && !existsSync(directory)) return;
      load()
        .then((loaded) => loaded.check())
        .catch((error: unknown) => logDefect(logger, error, 'checking backups'));
    };
    const loadForUpdate = async (assignment: Assignment) =>
      settings().some(({ beforeUpdate }) => beforeUpdate)
        ? (await load()).findUpdateSnapshots(assignment)
        : null;
    const hook: InstanceHook = {
      async stage(request, declared) {
        await (await loadForUpdate(declared))?.stage(declared.id);
        return request;
      },
      async prepare(request) {
        await (await loadForUpdate(request.assignment))?.prepare(request.assignment.id);
        return request;
      },
      async restore() {
        if (existsSync(directory)) await (await load()).open();
        cancelTimer = clock.startTimer(CHECK_MS, check);
      },
    };
    return {
      agentCreated(created) {
        agent = created;
      },
      createInstanceHooks: ({ home }) => (home.uid === machine.uid ? [hook] : []),
      loadCallHandlers: async () => (await import('./call-handlers.ts')).createBackupHandlers(load),
      async stop() {
        cancelTimer();
        (await backups)?.stop();
      },
    };
  },
};
