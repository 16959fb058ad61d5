/**
 * The lower bound for `fleet`: one loop starts programs with the isolation of the process runtime.
 * Each gets a folder, a user id, the mount namespace and control groups. There is no orchestrator,
 * no agent, no record and no log.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdirSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chainTo } from '../../src/adapters/native/linux/exec-chain.ts';
import { Isolation } from '../../src/adapters/native/linux/isolation.ts';
import { Cgroups, removeCgroups } from '../../src/adapters/shared/linux/cgroup.ts';
import { execute } from '../../src/adapters/shared/supervisor/run.ts';
import { must } from '../../src/core/base/assert.ts';
import { serviceSpecSchema } from '../../src/core/model/spec/service.ts';
import { serveParent } from '../subprocess/serve-parent.ts';

export interface BareLoad {
  readonly count: number;
  readonly command: readonly [string, ...string[]];
  readonly resources: { readonly cpu: number; readonly memory: number };
}

export function runBareLoop(): void {
  const owner = `bare-${process.pid}`;
  const directory = mkdtempSync(join(tmpdir(), 'tendril-bench-'));
  const isolation = new Isolation({ directory, owner, isOptional: false });
  const cgroups = Cgroups.detect(`tendril-${owner}`);
  const output = openSync('/dev/null', 'w');
  const children: ChildProcess[] = [];
  const exits: Promise<unknown>[] = [];

  async function start({ count, command, resources }: BareLoad): Promise<void> {
    const spec = serviceSpecSchema.parse({ runtime: 'process', command });
    const [executable, ...args] = command;
    for (let at = 0; at < count; at++) {
      const id = `sleep-${at}`;
      const folders = { own: join(directory, id), work: join(directory, id, 'work') };
      mkdirSync(folders.work, { recursive: true });
      const runAs = await isolation.runAs(id, spec, folders);
      const user = must(runAs.user, 'a user for each instance, which needs root');
      chownSync(folders.work, user.uid, user.gid);
      const entrance = await isolation.entranceOf(user, false, null);
      const launch = { executable, args, workingDir: runAs.folders.work };
      const chain = chainTo(launch, cgroups.create(id, resources), {}, entrance);
      const child = execute(chain, [output, output, entrance.namespace]);
      children.push(child);
      exits.push(once(child, 'exit'));
    }
  }

  async function remove(): Promise<void> {
    for (const child of children) child.kill('SIGKILL');
    await Promise.all(exits);
    for (const group of cgroups.leftovers(new Set())) removeCgroups([group]);
    isolation.releaseAllBut(new Set());
    await isolation.close();
    rmSync(directory, { recursive: true });
  }

  serveParent({ ready: async () => undefined, start, remove });
}
