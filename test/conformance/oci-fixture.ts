/** The runtime without an engine, for the suites whose requests only name an image. */

import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { Listeners } from '../../src/adapters/native/linux/listeners.ts';
import { ContainerCgroups } from '../../src/adapters/oci/container-cgroups.ts';
import { ContainerFolders } from '../../src/adapters/oci/container-folders.ts';
import { findOciProgram } from '../../src/adapters/oci/machine-support.ts';
import { createOciRuntime } from '../../src/adapters/oci/oci-runtime.ts';
import { readOrNull } from '../../src/adapters/shared/linux/proc.ts';
import { systemClock as clock } from '../../src/adapters/system-clock/clock.ts';
import { must } from '../../src/core/base/assert.ts';
import type { LocalImage } from '../../src/ports/local-image.ts';
import type { StageRequest } from '../../src/ports/runtime.ts';
import { writeBusyboxTar } from '../rig/docker.ts';
import { createLocalImage } from '../rig/local-image.ts';
import { containerPrograms } from './container-fixture.ts';
import type { RuntimeFixture } from './runtime-node.ts';

export interface OciRig {
  readonly fixture: RuntimeFixture;
  readonly busyboxTar: string;
  addImage(name: string, tars: readonly string[], config?: object): Promise<void>;
}

/** Call this where tests are defined. `busybox` becomes the name of an image with busybox. */
export function useOciRig(busybox: string): OciRig {
  const scratch = mkdtempSync(join(tmpdir(), 'tendril-oci-'));
  const busyboxTar = join(scratch, 'busybox.tar');
  const images = new Map<string, LocalImage>();
  const addImage: OciRig['addImage'] = async (name, tars, config) => {
    images.set(name, await createLocalImage(join(scratch, encodeURIComponent(name)), tars, config));
  };
  const pinned = <Request extends StageRequest>(request: Request): Request => {
    const { spec } = request.assignment;
    const image = must(images.get('image' in spec ? spec.image : ''), 'an image of the test');
    const assignment = {
      ...request.assignment,
      spec: { ...spec, imageDigest: `sha256:${image.config.sha256}` },
    };
    return { ...request, assignment, image };
  };
  beforeAll(async () => {
    await writeBusyboxTar(scratch, busyboxTar);
    await addImage(busybox, [busyboxTar]);
  });
  afterAll(() => rmSync(scratch, { recursive: true }));

  const create: RuntimeFixture['create'] = (directory, node) => {
    const listeners = new Listeners(clock);
    const runtime = createOciRuntime(
      { clock, listeningPorts: (pid) => listeners.portsOf(pid) },
      { node, directory: join(directory, 'container'), layers: join(scratch, 'layers') },
    );
    const [stage, start] = [runtime.stage?.bind(runtime), runtime.start.bind(runtime)];
    runtime.stage = async (request) => stage?.(pinned(request));
    runtime.start = (request) => start(pinned(request));
    return runtime;
  };
  return {
    addImage,
    busyboxTar,
    fixture: { programs: containerPrograms(busybox), create, leftovers },
  };
}

async function leftovers(directory: string, node: string, id: string): Promise<string[]> {
  const own = join(directory, 'container', id);
  const { bundle, root } = new ContainerFolders(node, own);
  const monitors = readdirSync('/proc').filter((pid) =>
    readOrNull(`/proc/${pid}/cmdline`)?.startsWith(`tendril-monitor ${id}`),
  );
  return [
    ...[own, bundle, root, ...new ContainerCgroups(node).foldersOf(id)].filter(existsSync),
    ...monitors,
  ];
}

/** Makes the runtime choose this program, through PATH and the test's own mount namespace. */
export function chooseOciProgram(program: string): () => void {
  expect(process.env.TENDRIL_TEST_HAS_OWN_NETWORK).toBeDefined();
  const { PATH } = process.env;
  const folder = mkdtempSync(join(tmpdir(), 'tendril-path-'));
  const script = `cp -Psn /usr/sbin/* /usr/bin/* .; [ ${program} = crun ] || exec rm crun
    ! mountpoint -q /sys/fs/cgroup/unified || umount /sys/fs/cgroup/unified`;
  execFileSync('sh', ['-c', script], { cwd: folder, stdio: 'ignore' });
  process.env.PATH = folder;
  expect(findOciProgram()).toBe(join(folder, program));
  return () => {
    process.env.PATH = PATH;
    rmSync(folder, { recursive: true });
  };
}
