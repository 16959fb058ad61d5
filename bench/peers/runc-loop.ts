/** The lower bound for containers: runc in a shell loop, with an overlay and a bridge. */
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { writeBusyboxTar } from '../../test/rig/docker.ts';
import type { StartPeerSystem } from './system.ts';

const run = promisify(execFile);

/** The arguments are the names of the containers. */
const START = `for name; do
  mkdir "$name" "$name/upper" "$name/work" "$name/rootfs"
  cp config.json "$name"
  mount -t overlay -o "lowerdir=root,upperdir=$name/upper,workdir=$name/work" overlay "$name/rootfs"
  runc --root state run --detach --bundle "$name" --pid-file "$name/pid" "$name" </dev/null >/dev/null 2>&1
  read -r pid <"$name/pid" || true
  ip link add "port$pid" master bare up type veth peer name eth0 netns "$pid"
done`;
const REMOVE = 'for name in $(ls state); do runc --root state delete --force "$name"; done';

export const startRuncLoop: StartPeerSystem = async ({ manager }, atEnd) => {
  const cwd = await mkdtemp(join(tmpdir(), 'tendril-runc-'));
  const [program = '', ...words] = manager.host.command;
  const shell = (script: string, names: readonly string[] = []) =>
    run(program, [...words, 'sh', '-ec', script, 'sh', ...names], { cwd });
  let starting: Promise<unknown> = Promise.resolve();
  const remove = async () => {
    await starting.catch(() => undefined);
    await run('sh', ['-c', REMOVE], { cwd });
  };
  atEnd(() => remove().then(() => rm(cwd, { recursive: true })));
  await writeBusyboxTar(cwd, join(cwd, 'image.tar'));
  await shell('runc spec; ip link add bare up type bridge');
  const path = join(cwd, 'config.json');
  const config = JSON.parse(await readFile(path, 'utf8'));
  const { stdout } = await run('runc', ['--version']);
  return {
    version: stdout.replace(/ version (\S+).*/s, ' $1'),
    async create(name, args, replicas) {
      await writeFile(
        path,
        JSON.stringify({ ...config, process: { ...config.process, args, terminal: false } }),
      );
      const names = Array.from({ length: replicas }, (_, at) => `${basename(cwd)}-${name}-${at}`);
      const length = Math.min(replicas, availableParallelism());
      // As for the other systems, the time ends when the program runs, not when the loop returns.
      starting = Promise.all(
        Array.from({ length }, (_, loop) =>
          shell(
            START,
            names.filter((_, at) => at % length === loop),
          ),
        ),
      );
    },
    remove,
  };
};
