/** The fields of a spec that only virtual machines have, and their rules (ADR 0036). */
import type * as z from 'zod/mini';
import { limits } from '../../base/limits/limits.ts';

/**
 * Each of these fields names an artifact, which the instance receives at a path named after the
 * field.
 */
const BOOT_FILES = ['kernel', 'initrd', 'disk'] as const;
export type BootFile = (typeof BOOT_FILES)[number];

/**
 * Clears the names of the boot files in a spec, for when the orchestrator replaces them with blobs.
 */
export const WITHOUT_BOOT_FILES = { kernel: undefined, initrd: undefined, disk: undefined };

interface VmFields extends Partial<Readonly<Record<BootFile, string | undefined>>> {
  readonly runtime: string;
  readonly commandLine?: string | undefined;
}

/** The artifacts from which a virtual machine boots. */
export function bootArtifactsOf(spec: VmFields): { name: string; path: BootFile }[] {
  return BOOT_FILES.flatMap((path) => {
    const name = spec[path];
    return name === undefined ? [] : { name, path };
  });
}

/**
 * Recovers the names of the boot files from the spec that a cluster has received from its parent.
 */
export function bootNamesOf(blobs: readonly { readonly name: string; readonly path: string }[]) {
  return Object.fromEntries(blobs.map(({ name, path }) => [path, name]));
}

export function checkVm(
  spec: VmFields & {
    readonly ports: readonly { readonly containerPort?: number | undefined }[];
    readonly resources: { readonly memory?: number | undefined };
  },
): z.core.$ZodRawIssue[] {
  if (spec.runtime !== 'vm') return [];
  const issues: z.core.$ZodRawIssue[] = [];
  const refuse = (path: (string | number)[], message: string) =>
    issues.push({ code: 'custom', input: spec, path, message });
  if (spec.kernel === undefined && spec.disk === undefined)
    refuse(['kernel'], 'is missing; specify an artifact with a kernel, or a bootable disk');
  else if (spec.kernel === undefined)
    for (const field of ['initrd', 'commandLine'] as const)
      if (spec[field] !== undefined)
        refuse([field], 'needs a kernel: specify one, or remove this field');
  for (const [at, { containerPort }] of spec.ports.entries())
    if (containerPort === undefined)
      refuse(
        ['ports', at, 'containerPort'],
        'is missing; specify the port that the guest listens on',
      );
  if ((spec.resources.memory ?? Infinity) < limits.vmMemoryMinBytes)
    refuse(
      ['resources', 'memory'],
      `a guest needs at least ${limits.vmMemoryMinBytes / 2 ** 20}Mi`,
    );
  return issues;
}
