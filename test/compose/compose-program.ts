/** Finds and runs Docker Compose, for the tests and benchmarks that compare Tendril with it. */
import { LAST_LINE } from './container-view.ts';
import { type ComposeTool, runTool, selectionFlags } from './run-cases.ts';

/** Resolves with the words of the command. Rejects if no recent version is installed. */
export async function findCompose(directory: string): Promise<readonly string[]> {
  for (const program of [['docker-compose'], ['docker', 'compose']]) {
    const command = [...program, 'version', '--short'];
    const version = await runTool(command, { cwd: directory, env: {} }).catch(() => '');
    const [major = 0, minor = 0] = version.match(/\d+/g)?.map(Number) ?? [];
    // The build from conda-forge does not know its version.
    if (version.trim() === 'dev' || major > 2 || (major === 2 && minor >= 24)) return program;
  }
  throw new Error(
    "This needs docker-compose 2.24 or newer on the PATH, or as a plugin of docker. Debian 12's version is too old: install it from conda-forge or from Docker's packages.",
  );
}

export function dockerCompose(
  program: readonly string[],
  dockerHost: string,
  home: string,
): ComposeTool {
  // The classic builder needs no buildx plugin.
  const own = { DOCKER_HOST: dockerHost, DOCKER_BUILDKIT: '0', HOME: home };
  return {
    up: (project, { cwd, env }) =>
      runTool([...program, ...selectionFlags(project), 'up', '--detach', '--remove-orphans'], {
        cwd,
        env: { ...own, ...env, ...project.siteValues },
      }),
    serviceOf: ({ name }, { Labels }) =>
      Labels['com.docker.compose.project'] === name
        ? (Labels['com.docker.compose.service']?.replaceAll('_', '-') ?? null)
        : null,
    isSettled: (_project, _phase, view) =>
      Object.values(view).every(
        ({ output, state }) =>
          state.startsWith('exited') || (state === 'running' && output.at(-1) === LAST_LINE),
      ),
  };
}
