/**
 * The bytes that an image and its updates put on a site's uplink (ADR 0034), beside the bytes of
 * `docker pull` from the same registry.
 *
 * A root fetches images from `docker-registry` for a site with six nodes. A proxy counts all bytes
 * on the site's uplink during `tendril apply --wait`, in both directions and including TLS,
 * requests and reports. Another proxy counts the bytes of one `docker pull` of the same image, by
 * an engine that has the previous version. Each figure is the first count as a percentage of the
 * second. The patch for one line is tiny, so that figure consists mostly of other traffic, which
 * varies from run to run.
 *
 * One layer holds 25 MB of Node packages, in which one line changes. The other holds libc, OpenSSL
 * and Python in the two latest versions that apt offers, so its figure changes as Debian publishes
 * updates. In both, every file gets a new modification time. The benchmark needs root, Debian 12,
 * Docker, `docker-registry` and `skopeo`.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Deployment } from '../test/rig/deployment.ts';
import { Distribution } from '../test/rig/distribution.ts';
import { startDockerRig, writeBusyboxTar } from '../test/rig/docker.ts';
import { TcpProxy } from '../test/rig/tcp-proxy.ts';
import { type Bench, type BenchContext, type Figure, figure } from './bench.ts';
import { buildApplicationLayers, buildDebianLayers } from './image-layers.ts';
import { withDeployment } from './with-deployment.ts';

const NODES = 6;

interface ReleaseBytes {
  readonly tendril: number;
  readonly docker: number;
}

export const images: Bench = {
  async run(context) {
    const cleanUps: (() => Promise<void>)[] = [];
    try {
      const registry = await Distribution.start();
      cleanUps.push(() => registry.stop());
      const proxy = await TcpProxy.open(() => registry.port);
      cleanUps.push(() => proxy.close());
      const engine = await startDockerRig({ own: true });
      cleanUps.push(() => engine.stop());
      const pull = (name: string) =>
        countBytes(proxy, () => engine.docker('pull', `127.0.0.1:${proxy.port}/${name}`));
      const env = { DOCKER_HOST: engine.dockerHost };
      return await withDeployment({ clusters: { shop: NODES }, wires: true, env }, (site) =>
        measure(site, registry, pull, context),
      );
    } finally {
      for (const cleanUp of cleanUps.reverse()) await cleanUp();
    }
  },
};

async function measure(
  site: Deployment,
  registry: Distribution,
  pull: (name: string) => Promise<number>,
  { logProgress }: BenchContext,
): Promise<Figure[]> {
  const busybox = join(site.directory, 'busybox.tar');
  await writeBusyboxTar(join(site.directory, 'busybox'), busybox);
  const application = await buildApplicationLayers(site.directory);
  const debian = await buildDebianLayers(site.directory, logProgress);
  const release = async (name: string, layer: string, replicas = 1): Promise<ReleaseBytes> => {
    logProgress(name);
    await registry.push(name, { layers: [busybox, layer] });
    // Docker goes first, because it would skip the layers that a node has given to the engine.
    const docker = await pull(name);
    const tendril = await countBytes(site.wire('shop'), () =>
      apply(site, `${registry.host}/${name}`, replicas),
    );
    return { docker, tendril };
  };
  const fanOut = await release('base:1', debian[0], NODES);
  await apply(site, `${registry.host}/base:1`, 1);
  const security = await release('base:2', debian[1]);
  await release('till:1', application[0]);
  const oneLine = await release('till:2', application[1]);
  return [
    compare('one changed line in a rebuilt layer', oneLine, 1),
    compare("Debian's security updates in a base layer", security, 33.3),
    compare('six nodes of a site start one image', fanOut, 105),
  ];
}

async function apply(site: Deployment, image: string, replicas: number): Promise<void> {
  const spec = {
    runtime: 'container',
    image,
    replicas,
    command: ['sleep', '1000000'],
    stopGrace: '100ms',
    resources: { cpu: 1.5, memory: '32Mi' }, // so that each node runs one
    update: { provenAfter: '1s' },
  };
  const file = join(site.directory, 'till.yaml');
  const metadata = { name: 'till' };
  await writeFile(
    file,
    JSON.stringify({ apiVersion: 'tendril/v1', kind: 'Service', metadata, spec }),
  );
  const { exitCode, stderr } = await site.cli('--context', 'root', 'apply', '--wait', '-f', file);
  if (exitCode !== 0) throw new Error(stderr);
  await site.running('root', 'till', replicas, 60_000);
}

async function countBytes(proxy: TcpProxy, action: () => Promise<unknown>): Promise<number> {
  const before = proxy.bytes;
  await action();
  return proxy.bytes - before;
}

function compare(name: string, { docker, tendril }: ReleaseBytes, atMost: number): Figure {
  const kilobytes = (bytes: number) => `${Math.round(bytes / 1_000).toLocaleString('en')} kB`;
  const comparison = `${kilobytes(tendril)}; one \`docker pull\`: ${kilobytes(docker)}`;
  return figure({ name, unit: '%', goal: { atMost }, comparison }, [(100 * tendril) / docker]);
}
