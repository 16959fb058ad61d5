/**
 * A real Podman (Debian's package) that serves the API of Docker, with its data in a temporary
 * directory. Podman publishes ports by rules of the firewall, so start it only in a network
 * namespace that the test has made.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { answers, type EngineRig, RunningDocker } from './docker.ts';
import { until } from './until.ts';

/** Unlike Docker, Podman demands TLS of registries on loopback, too. */
const REGISTRIES = '[[registry]]\nlocation = "127.0.0.1"\ninsecure = true\n';
/**
 * Podman's default limits are above what root may set in a container or a small machine. It prefers
 * crun, which refuses machines with both versions of control groups.
 */
const SETTINGS = `[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
[engine]
`;

/** `enter` is a command in front of Podman's, such as `unshare --net`. */
export async function startPodmanRig(
  enter: readonly string[] = [],
  registries = REGISTRIES,
  runtime: 'runc' | 'crun' = 'runc',
): Promise<EngineRig> {
  // Names a missing program, for which the wait below would only time out.
  await promisify(execFile)('podman', ['--version']);
  const directory = await mkdtemp(join(tmpdir(), 'podman-'));
  await writeFile(join(directory, 'registries.conf'), registries);
  await writeFile(join(directory, 'containers.conf'), `${SETTINGS}runtime = "${runtime}"\n`);
  const rig = new PrivatePodman(directory, enter);
  await until('Podman answers', () => answers(rig.socketPath), 30_000);
  return rig;
}

class PrivatePodman extends RunningDocker implements EngineRig {
  readonly socketPath: string;
  readonly #directory: string;
  readonly #flags: readonly string[];
  readonly #service: ChildProcess;

  constructor(directory: string, enter: readonly string[]) {
    super();
    const path = (name: string) => join(directory, name);
    this.#directory = directory;
    this.socketPath = path('podman.sock');
    this.#flags = [
      ...['--root', path('data'), '--runroot', path('run'), '--tmpdir', path('tmp')],
      ...['--network-config-dir', path('networks')],
    ];
    const service = ['podman', ...this.#flags, 'system', 'service', '--time=0', this.dockerHost];
    this.#service = spawn('setpriv', ['--pdeathsig', 'TERM', ...enter, ...service], {
      env: {
        ...process.env,
        CONTAINERS_REGISTRIES_CONF: path('registries.conf'),
        CONTAINERS_CONF: path('containers.conf'),
      },
      stdio: 'ignore',
    });
  }

  async stop(): Promise<void> {
    const run = promisify(execFile);
    await run('podman', [...this.#flags, 'rm', '--all', '--force', '--time=0']);
    const ended = once(this.#service, 'exit');
    this.#service.kill();
    await ended;
    // The cleanup of the last container runs in the background, and mounts the storage again.
    const remove = async () => {
      await run('umount', ['-l', join(this.#directory, 'data/overlay')]).catch(() => undefined);
      await rm(this.#directory, { recursive: true, force: true });
      return true;
    };
    await until("Podman's storage is removed", remove, 30_000);
  }
}
