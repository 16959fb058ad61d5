/** An image for the benchmarks that run containers without an engine. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type { Deployment } from '../test/rig/deployment.ts';
import { writeOciLayout } from '../test/rig/distribution.ts';
import { writeBusyboxTar } from '../test/rig/docker.ts';

/** Pushes this machine's busybox to the root, as the image `image`. */
export async function pushBusybox(site: Deployment, image: string): Promise<void> {
  const pathOf = (name: string) => join(site.directory, 'image', name);
  await writeBusyboxTar(pathOf(''), pathOf('layer.tar'));
  await writeOciLayout(pathOf('layout'), { layers: [pathOf('layer.tar')] });
  execFileSync('tar', ['-cf', pathOf('image.tar'), '-C', pathOf('layout'), '.']);
  const words = ['image', 'push', image, '--archive', pathOf('image.tar')];
  const { exitCode, stderr } = await site.cli('--context', 'root', ...words);
  if (exitCode !== 0) throw new Error(stderr);
}
