/** Three voters with a quarter of a core each, under load (raft/busy-leader-stays). */
import { existsSync } from 'node:fs';
import { mkdir, readFile, rmdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startGroup } from '../../rig/group.ts';

const CGROUPS = '/sys/fs/cgroup';
const REQUESTS = 6;
const RUNS_PER_REQUEST = 1_000;

/** Returns a function that lifts the limit. */
async function limitToQuarterCore(pid: number): Promise<() => Promise<void>> {
  const isVersion2 = existsSync(join(CGROUPS, 'cgroup.controllers'));
  const mount = isVersion2 ? CGROUPS : join(CGROUPS, 'cpu');
  const lines = await readFile(`/proc/${pid}/cgroup`, 'utf8');
  const own = (isVersion2 ? /^0::(.*)$/m : /^\d+:cpu(?:,cpuacct)?:(.*)$/m).exec(lines)?.[1];
  const before = join(mount, own ?? '');
  // In version 2, a cgroup with processes cannot pass a controller on.
  const limited = join(isVersion2 ? mount : before, `tendril-slow-${pid}`);
  await mkdir(limited);
  await writeFile(join(limited, isVersion2 ? 'cpu.max' : 'cpu.cfs_quota_us'), '25000');
  // Without a higher weight, other tests could leave the process far less than its quarter.
  await writeFile(join(limited, isVersion2 ? 'cpu.weight' : 'cpu.shares'), '8000');
  await writeFile(join(limited, 'cgroup.procs'), String(pid));
  return async () => {
    for (const one of (await readFile(join(limited, 'cgroup.procs'), 'utf8')).match(/\d+/g) ?? [])
      await writeFile(join(before, 'cgroup.procs'), one).catch(() => undefined); // it has exited
    await rmdir(limited);
  };
}

test('the leader stays while thousands of runs are submitted', async () => {
  const group = await startGroup({ voters: 3 });
  const lifts: (() => Promise<void>)[] = [];
  try {
    const { site } = group;
    // No node has this much, so the runs burden only the orchestrator.
    const spec = { runtime: 'process' as const, command: ['true'], resources: { cpu: 500 } };
    const submit = (at: string, request: string, length: number) =>
      site
        .api(at)
        .runs.submit(
          Array.from({ length }, (_, run) => ({ id: `${request}-${run}`, name: 'no-op', spec })),
        );
    // Refused until every voter has announced that it supports tasks.
    await site.until('a run is accepted', () => submit('root', 'a', 1).catch(() => null), 30_000);
    for (const name of group.names) lifts.push(await limitToQuarterCore(site.node(name).pid));
    const leader = await group.leader();
    const { term } = await group.view(leader);
    // A client of a slow machine may time out or be pushed back, and then tries again.
    const insist = (request: string, length: number) =>
      site.until(
        `${request} is accepted`,
        () => submit(leader, request, length).catch(() => null),
        90_000,
      );
    await Promise.all(
      Array.from({ length: REQUESTS }, (_, at) => insist(`b${at}`, RUNS_PER_REQUEST)),
    );
    await insist('c', 1);
    for (const lift of lifts.splice(0)) await lift();
    for (const name of group.names) expect((await group.view(name)).term).toBe(term);
  } finally {
    for (const lift of lifts) await lift();
    await group.close();
  }
}, 240_000);
