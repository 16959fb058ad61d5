/**
 * The environment of an instance: a few of the node's variables, the variables of the spec, and the
 * instance's ports and names. Tendril's other variables may hold secrets and are not passed on.
 */

import { serviceVariables } from '../../core/base/namespaces.ts';
import type { RuntimeName } from '../../core/model/spec/service.ts';
import type { StartRequest } from '../../ports/runtime.ts';
import type { RunAs } from './launcher.ts';

const DEFAULT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

export function nodePath(): string {
  return process.env.PATH || DEFAULT_PATH;
}

/** The environment variables that mark a process as started by this node. */
export function nodeMark(nodeUid: string): Record<string, string> {
  return { TENDRIL_NODE: nodeUid };
}

/**
 * The environment variables that mark an instance's processes, so that they can be found even
 * without the instance's record.
 */
export function marks(nodeUid: string, runtime: RuntimeName, id?: string): Record<string, string> {
  return {
    ...nodeMark(nodeUid),
    TENDRIL_RUNTIME: runtime,
    ...(id === undefined ? {} : { TENDRIL_INSTANCE: id }),
  };
}

export function instanceEnvironment(
  request: Omit<StartRequest, 'address'>,
  nodeUid: string,
  { user, folders }: RunAs,
  variables = serviceEnvironment(request),
): Record<string, string> {
  const { id, spec } = request.assignment;
  return {
    PATH: nodePath(),
    HOME: user === null ? process.env.HOME || '/' : (user.home ?? folders.work),
    LANG: process.env.LANG || 'C.UTF-8',
    ...variables,
    ...marks(nodeUid, spec.runtime, id),
  };
}

/** The variables that do not depend on the node. */
export function serviceEnvironment({
  assignment: { service, spec },
  secrets,
  hostPorts,
}: Omit<StartRequest, 'address'>): Readonly<Record<string, string>> {
  const environment: Record<string, string> = { ...secrets?.env, ...spec.env };
  for (const [index, { name }] of spec.ports.entries()) {
    const port = String(hostPorts[name]);
    if (index === 0) environment.PORT = port;
    environment[`PORT_${name.toUpperCase().replaceAll('-', '_')}`] = port;
  }
  return { ...environment, ...serviceVariables(service) };
}
