/**
 * Tasks on a node. They have their own runtimes, so that the agent does not mistake them for
 * unwanted instances. A node that has never had a task does not load the driver.
 */
import { existsSync } from 'node:fs';
import { openText } from '../../../adapters/tls/child-sealer.ts';
import { TmpfsSecretFiles } from '../../../adapters/tmpfs/secret-files.ts';
import type { WorkloadHost } from '../../../drivers/agent/workload-driver.ts';
import { allowOptimiser } from '../../../io/internals/v8-flags.ts';
import { taskHomeOf } from '../../../server/worker/container-runtimes.ts';
import type { CreateRuntimes, NodeFeature } from '../../../server/worker/node-feature.ts';
import { artifactsOnNode } from '../../artifacts/node/agent.ts';
import type { TaskDriver as Driver } from './task-driver.ts';
import { TaskLoader } from './task-loader.ts';

export const tasksOnNode: NodeFeature = {
  create({ clock, features, keyPem, logger }, { machine }) {
    const home = taskHomeOf(machine);
    const open = async (host: WorkloadHost, createRuntimes: CreateRuntimes) => {
      allowOptimiser();
      const { TaskDriver } = await import('./task-driver.ts');
      const { WasmTasks } = await import('../../../adapters/native/wasm/wasm-tasks.ts');
      const driver: Driver = new TaskDriver({
        clock,
        logger,
        host,
        runtimes: createRuntimes(home, (...parts) => new WasmTasks(...parts)),
        secrets: {
          open: (sealed) => openText(keyPem(), sealed),
          files: new TmpfsSecretFiles(home.uid),
        },
        featureHooks: features.createInstanceHooks({ home, assignments: () => driver.assignments }),
        artifacts: features.get(artifactsOnNode).loader,
      });
      return driver;
    };
    return {
      createWorkloadDriver: (host, createRuntimes) =>
        new TaskLoader(
          { hasTasks: () => existsSync(home.directory), open: () => open(host, createRuntimes) },
          host,
        ),
    };
  },
};
