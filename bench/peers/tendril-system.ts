/** Tendril with its default settings, with processes or with containers. */
import { serviceSchema } from '../../src/core/model/spec/service.ts';
import { startDeployment } from '../../test/rig/deployment.ts';
import { removeInstanceGroups } from '../../test/rig/instance-processes.ts';
import { pushBusybox } from '../busybox.ts';
import { CLEARED_VARIABLES } from '../with-deployment.ts';
import { IMAGE_NAME, startEngines } from './engines.ts';
import type { StartPeerSystem } from './system.ts';

export function tendrilWith(backend: 'process' | 'engine' | 'builtin'): StartPeerSystem {
  const runtime = backend === 'process' ? backend : 'container';
  return async (machines, atEnd) => {
    const engines = backend === 'engine' ? await startEngines(machines, atEnd) : null;
    const add = async (name: string) => {
      const role = name === 'root' ? 'manager' : 'worker';
      const { host } = machines[role];
      const engine = engines ? ['env', `DOCKER_HOST=${engines[role].dockerHost}`] : [];
      return { ...host, command: [...host.command, ...engine] };
    };
    const site = await startDeployment({
      rootWorks: true,
      nodes: 1,
      cpu: '1000',
      memory: '1000Gi',
      network: { add },
      flags: () => (backend === 'builtin' ? ['--containers', 'builtin'] : []),
      env: CLEARED_VARIABLES,
    });
    atEnd(async () => {
      await site.abandon();
      for (const { uid } of site.processes.values()) if (uid !== null) removeInstanceGroups(uid);
    });
    if (backend === 'builtin') await pushBusybox(site, IMAGE_NAME);
    const api = site.api('root');
    const { software } = await api.status();
    return {
      version: [`Tendril ${software}`, ...(engines ? [engines.version] : [])].join(' on '),
      async create(name, command, replicas) {
        const spec = {
          runtime,
          command,
          replicas,
          resources: { cpu: 0.1, memory: '64Mi' },
          ...(runtime === 'container' ? { image: IMAGE_NAME, stopGrace: '0s' } : {}),
        };
        const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name }, spec };
        const [result] = await api.apply([serviceSchema.parse(manifest)], { dryRun: false });
        if (result?.effect !== 'created') throw new Error(`${name}: ${JSON.stringify(result)}`);
      },
      async remove(name) {
        await api.deleteService(name);
      },
    };
  };
}
