/** A root and the site ulm with one node, for tests of how images reach a real engine. */
import { mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import type { ImageView } from '../../src/features/images/core/schema.ts';
import { formatHeader, paddingOf, TAR_END } from '../../src/formats/tar.ts';
import { type CliRun, type Deployment, startDeployment } from './deployment.ts';
import { type DockerRig, startDockerRig, writeBusyboxTar } from './docker.ts';

export function manifestOf(kind: string, name: string, spec: object): object {
  return { apiVersion: 'tendril/v1', kind, metadata: { name }, spec };
}

export function containerService(name: string, image: string, fields: object = {}): object {
  return manifestOf('Service', name, {
    runtime: 'container',
    image,
    command: ['sleep', '1000000'],
    stopGrace: '100ms',
    resources: { cpu: 0.05, memory: '32Mi' },
    update: { provenAfter: '1s' },
    ...fields,
  });
}

/** Resolves to the output of a command that has to succeed. */
export async function succeeds(running: Promise<CliRun>): Promise<string> {
  const { exitCode, stderr, stdout } = await running;
  expect(exitCode, stderr).toBe(0);
  return stdout;
}

/** Create it at the top of a test file. It starts before the first test. */
export class ImageSite {
  engine!: DockerRig;
  site!: Deployment;

  constructor() {
    beforeAll(async () => {
      this.engine = await startDockerRig({ own: true });
      const env = { DOCKER_HOST: this.engine.dockerHost };
      this.site = await startDeployment({ clusters: { ulm: 1 }, wires: true, env });
      await writeBusyboxTar(this.path('base'), this.path('base.tar'));
    });
    afterAll(async () => {
      await this.site?.close();
      await this.engine?.stop();
    });
  }

  path(name: string): string {
    return join(this.site.directory, name);
  }

  cli(...words: string[]): Promise<CliRun> {
    return this.site.cli('--context', 'root', ...words);
  }

  /** Writes the manifests to a file, and returns its path. */
  async file(...manifests: object[]): Promise<string> {
    await writeFile(
      this.path('all.yaml'),
      manifests.map((one) => JSON.stringify(one)).join('\n---\n'),
    );
    return this.path('all.yaml');
  }

  async apply(...manifests: object[]): Promise<CliRun> {
    return this.cli('apply', '--wait', '-f', await this.file(...manifests));
  }

  /** Busybox, and a layer with the files `/release` and `/data`. */
  async image(release: string, data = Buffer.alloc(0)): Promise<{ layers: string[] }> {
    const header = {
      kind: 'file',
      mode: 0o644,
      uid: 0,
      gid: 0,
      modifiedMs: 0,
      target: '',
    } as const;
    const parts = Object.entries({ release: Buffer.from(release), data }).flatMap(
      ([path, bytes]) => [
        formatHeader({ ...header, path, bytes: bytes.length }),
        bytes,
        paddingOf(bytes.length),
      ],
    );
    const path = join(await mkdtemp(this.path('layer-')), 'layer.tar');
    await writeFile(path, Buffer.concat([...parts, TAR_END]));
    return { layers: [this.path('base.tar'), path] };
  }

  /** Waits until the service runs the image with this release. */
  async runs(service: string, release: string, context = 'root'): Promise<void> {
    const read = () =>
      this.site.cli('--context', context, 'exec', service, '--', 'cat', '/release');
    await this.site.until(
      `${service} runs ${release}`,
      async () => (await read()).stdout === release,
      60_000,
    );
  }

  async images(): Promise<ImageView[]> {
    return JSON.parse(await succeeds(this.cli('image', 'list', '-o', 'json'))).items;
  }
}
