/** A private Docker Engine with the images and the external network that the cases use. */
import { execFile } from 'node:child_process';
import { chmod, chown, cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type DockerRig, startDockerRig, writeBusyboxTar } from '../rig/docker.ts';
import type { NetworkHost } from '../rig/network.ts';

const run = promisify(execFile);

/** The Dockerfile instructions of each image. All images have the same files. */
const IMAGES: Readonly<Record<string, readonly string[]>> = {
  'probe:1': ['CMD ["probe"]'],
  'probe-volume:1': ['CMD ["probe"]', 'VOLUME /data'],
  'probe-health:1': ['CMD ["probe"]', 'HEALTHCHECK --interval=2s --retries=99 CMD test -e /tmp/up'],
  'probe-defaults:1': [
    'ENTRYPOINT ["probe", "echo"]',
    'CMD ["from the image"]',
    'ENV PORT=3000 LEVEL=image',
    'USER app',
    'WORKDIR /seed',
  ],
};
export const PROBE_IMAGES = Object.keys(IMAGES);

/** The default address pools are enough for only 31 networks. */
const FLAGS = ['--default-address-pool', 'base=10.128.0.0/14,size=24'];

/** The engine lives in the network namespace of `place`, where it may change the firewall. */
export async function startProbeEngine(place: NetworkHost): Promise<DockerRig> {
  const engine = await startDockerRig({ place, flags: FLAGS });
  try {
    await importProbeImages(engine, PROBE_IMAGES);
    await engine.docker('network', 'create', '--subnet', '10.99.200.0/24', 'outside');
    return engine;
  } catch (error) {
    await engine.stop();
    throw error;
  }
}

export async function importProbeImages(
  engine: DockerRig,
  names: readonly string[],
): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-probe-'));
  try {
    const tarPath = await writeProbeTar(directory);
    for (const name of names) {
      const changes = IMAGES[name]?.flatMap((instruction) => ['-c', instruction]) ?? [];
      await engine.docker('import', ...changes, tarPath, name);
    }
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** Adds the scripts in `bin/`, the user `app` and its folder `/seed` to busybox. */
async function writeProbeTar(directory: string): Promise<string> {
  const tarPath = join(directory, 'image.tar');
  await writeBusyboxTar(directory, tarPath);
  const root = join(directory, 'probe');
  await mkdir(root);
  await run('tar', ['-C', root, '-xf', tarPath]);
  const path = (name: string) => join(root, name);
  await cp(join(import.meta.dirname, 'bin'), path('bin'), { recursive: true });
  await mkdir(path('seed'));
  await writeFile(path('etc/passwd'), 'root:x:0:0::/:/bin/sh\napp:x:1000:1000::/seed:/bin/sh\n');
  await writeFile(path('etc/group'), 'root:x:0:\ndialout:x:20:\napp:x:1000:\n');
  await writeFile(path('seed/note'), 'from the image\n');
  await run('chmod', ['-R', 'a+rX', root]);
  for (const [name, mode] of Object.entries({ seed: 0o750, 'seed/note': 0o640 })) {
    await chown(path(name), 1000, 1000);
    await chmod(path(name), mode);
  }
  await chmod(path('tmp'), 0o1777);
  await run('tar', ['--numeric-owner', '-C', root, '-cf', tarPath, '.']);
  return tarPath;
}
