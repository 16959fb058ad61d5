/** Which mounts may cover the kernel's paths in a container (`isReserved`). */
import { statSync } from 'node:fs';
import { isInReservedTree, toAbsolutePath } from '../../../core/model/spec/paths.ts';

/**
 * Whether a host mount may cover a reserved path: a single file, or one of the kernel's folders. In
 * any other folder, a developer with an allowance for that folder could leave links.
 */
export function mayCoverReserved(source: string, destination: string): boolean {
  if (destination.startsWith('/sys/')) return true; // as for lxcfs; the runtime opens nothing there
  const path = toAbsolutePath(source);
  if (path === '/dev' || isInReservedTree(path)) return true;
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === false;
}

export function describeReplacement(target: string, destination: string): string {
  return `cannot mount ${target}, because it would replace the container's ${destination}`;
}
