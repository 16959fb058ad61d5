/** Tendril with its default settings, with processes or with containers. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { serviceSchema } from '../../src/core/model/spec/service.ts';
import { startDeployment } from '../../test/rig/deployment.ts';
import { removeInstanceGroups } from '../../test/rig/instance-processes.ts';
import { PROGRAM } from '../../test/rig/tendril-process.ts';
import { pushBusybox } from '../busybox.ts';
import { CLEARED_VARIABLES } from '../with-deployment.ts';
import { IMAGE_NAME, startEngines } from './engines.ts';
import type { StartPeerSystem } from './system.ts';

export function tendrilWith(backend: 'process' | 'engine' | 'crun' | 'runc'): StartPeerSystem {
  const isBuiltin = backend === 'crun' || backend === 'runc';
  const runtime = backend === 'process' ? backend : 'container';
  return async (machines, atEnd) => {
    const engines = backend === 'engine' ? await startEngines(machines, atEnd) : null;
    const add = async (name: string) => {
      const role = name === 'root' ? 'manager' : 'worker';
      const { host } = machines[role].withRuntime(backend === 'runc' ? backend : 'crun');
      const engine = engines ? ['env', `DOCKER_HOST=${engines[role].dockerHost}`] : [];
      return { ...host, command: [...host.command, ...engine] };
    };
    const site = await startDeployment({
      rootWorks: true,
      nodes: 1,
      cpu: '1000',
      memory: '1000Gi',
      network: { add },
      flags: () => (isBuiltin ? ['--containers', 'builtin'] : []),
      env: CLEARED_VARIABLES,
    });
    atEnd(async () => {
      await site.abandon();
      for (const { uid } of site.processes.values()) if (uid !== null) removeInstanceGroups(uid);
    });
    if (isBuiltin) await pushBusybox(site, IMAGE_NAME);
    const api = site.api('root');
    const { software } = await api.status();
    const manifestOf = (name: string, command: readonly string[], replicas: number) => {
      const spec = {
        runtime,
        command,
        replicas,
        resources: { cpu: 0.1, memory: '64Mi' },
        ...(runtime === 'container' ? { image: IMAGE_NAME, stopGrace: '0s' } : {}),
      };
      return { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name }, spec };
    };
    const file = join(site.directory, 'service.json');
    await writeFile(file, JSON.stringify(manifestOf('unchanged', ['true'], 0)));
    const client = ['env', `TENDRIL_CONFIG=${site.env.TENDRIL_CONFIG}`, process.execPath, PROGRAM];
    const commands = { apply: [...client, 'apply', '-f', file], list: [...client, 'get', 'sites'] };
    return {
      ...(backend === 'crun' && { commands }),
      version: [`Tendril ${software}`, ...(engines ? [engines.version] : [])].join(' on '),
      async create(name, command, replicas) {
        const manifest = manifestOf(name, command, replicas);
        const [result] = await api.apply([serviceSchema.parse(manifest)], { dryRun: false });
        if (result?.effect !== 'created') throw new Error(`${name}: ${JSON.stringify(result)}`);
      },
      async remove(name) {
        await api.deleteService(name);
      },
    };
  };
}
