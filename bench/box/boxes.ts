/** The two boxes that the `box` benchmark compares: a Tendril site, and a Docker engine. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { assert } from '../../src/core/base/assert.ts';
import { findCompose } from '../../test/compose/compose-program.ts';
import { runTool } from '../../test/compose/run-cases.ts';
import { loadImage } from '../../test/rig/debian-image.ts';
import { startDeployment } from '../../test/rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../../test/rig/docker.ts';
import type { Network } from '../../test/rig/network.ts';
import { PeerMachine } from '../peers/machine.ts';
import type { AddCleanup } from '../peers/system.ts';
import { CLEARED_VARIABLES } from '../with-deployment.ts';
import { type BoxProject, buildImages } from './projects.ts';

const SITE = 'ulm';

export interface BenchBox {
  readonly machine: PeerMachine;
  /** Runs the command that starts or updates the project, and waits for it to be ready. */
  readonly up: (project: BoxProject) => Promise<void>;
  /** Removes the project with its data. */
  readonly down: (project: BoxProject) => Promise<void>;
}

export interface BenchBoxes {
  readonly tendril: BenchBox;
  readonly docker: BenchBox;
  readonly engine: DockerRig;
}

export async function startBoxes(network: Network, atEnd: AddCleanup): Promise<BenchBoxes> {
  const siteMachine = (await PeerMachine.add(network, SITE)).withRuntime('crun');
  const fleet = await startDeployment({
    env: CLEARED_VARIABLES,
    flags: (name) => (name === SITE ? ['--containers', 'builtin'] : []),
    network: { add: async (name) => (name === SITE ? siteMachine.host : network.add(name)) },
  });
  atEnd(() => siteMachine.switchOff().then(() => fleet.abandon()));
  await fleet.addOrchestrator(SITE, 'root', true);
  const dockerMachine = await PeerMachine.add(network, 'docker');
  const engine = await startDockerRig({ place: dockerMachine.host });
  atEnd(() => engine.stop());

  const tendril = async (...words: string[]) => {
    const { exitCode, stderr } = await fleet.cli('--context', 'root', ...words);
    assert(exitCode === 0, stderr);
  };
  const program = await findCompose(fleet.directory);
  const env = { DOCKER_HOST: engine.dockerHost, HOME: fleet.directory };
  const compose = async (...words: string[]) =>
    void (await runTool([...program, ...words], { cwd: fleet.directory, env }));
  const write = async (project: BoxProject) => {
    const file = join(fleet.directory, project.name, 'compose.yaml');
    await mkdir(join(file, '..'), { recursive: true });
    await writeFile(file, JSON.stringify({ ...project, 'x-tendril': { perSite: true } }));
    return file;
  };
  for (const image of await buildImages()) {
    await tendril('image', 'push', image.name, '--archive', image.archive);
    await loadImage(engine, image);
  }
  return {
    engine,
    tendril: {
      machine: siteMachine,
      up: async (project) => tendril('apply', '--wait', '-f', await write(project)),
      async down(project) {
        await tendril('delete', '--yes', '-f', await write(project));
        // The next project has the same paths, and would not start empty beside this data.
        for (const volume of Object.keys(project.volumes ?? {}))
          await tendril('delete', 'volume', `${project.name}/${volume}`, '--on', SITE, '--yes');
      },
    },
    docker: {
      machine: dockerMachine,
      up: async (project) => compose('-f', await write(project), 'up', '--wait'),
      down: async (project) => compose('-f', await write(project), 'down', '--volumes'),
    },
  };
}
