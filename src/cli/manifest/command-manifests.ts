/** The manifests of `apply`, `diff` and `delete`, in the namespace of the command. */

import type { Command } from 'commander';
import { namespaceOf } from '../../core/base/namespaces.ts';
import { kindNamed } from '../../core/kinds/registry.ts';
import { CodedError } from '../../core/model/errors.ts';
import { chooseNamespace } from '../connect.ts';
import { listCustomKinds } from '../names/custom-kinds.ts';
import type { Shell } from '../shell.ts';
import type { Manifest } from './parse-manifests.ts';
import { readManifests } from './read-manifests.ts';

/**
 * Reads the manifests at `paths`. If `--namespace` is given, resources in other namespaces are
 * refused, so that a file cannot change them by mistake.
 */
export async function manifestsOf(
  shell: Shell,
  command: Command,
  paths: readonly string[],
): Promise<Manifest[]> {
  const namespace = await chooseNamespace(shell, command);
  const { token } = command.optsWithGlobals<{ readonly token?: string }>();
  const listKinds = async (unknown: readonly string[]) =>
    (await listCustomKinds(shell, command, unknown)).map(({ name }) => name);
  const options = { ...command.opts(), listKinds, namespace, token };
  const manifests = await readManifests(shell, paths, options);
  if (command.optsWithGlobals().namespace === undefined) return manifests;
  const problems = manifests.flatMap(({ file, line, resource: { kind, metadata } }) => {
    const own = namespaceOf(metadata.name);
    if (!kindNamed(kind)?.isNamespaced || own === namespace) return [];
    const message = `is ${own}, but --namespace is ${namespace}; omit one of them`;
    return { file, line, field: 'metadata.namespace', message };
  });
  if (problems.length > 0) throw new CodedError('invalid_manifest', '', problems);
  return manifests;
}
