/** Deployments for benchmarks, started without the environment variables that affect a process. */
import {
  type Deployment,
  type DeploymentOptions,
  startDeployment,
} from '../test/rig/deployment.ts';

/** With a CA bundle or Node options, each process would need more memory and start later. */
export const CLEARED_VARIABLES: NodeJS.ProcessEnv = {
  NODE_OPTIONS: undefined,
  NODE_EXTRA_CA_CERTS: undefined,
  DOCKER_HOST: undefined,
};

export async function withDeployment<T>(
  options: DeploymentOptions,
  use: (deployment: Deployment) => Promise<T>,
): Promise<T> {
  const deployment = await startDeployment({
    ...options,
    env: { ...CLEARED_VARIABLES, ...options.env },
  });
  try {
    return await use(deployment);
  } finally {
    await deployment.close();
  }
}
