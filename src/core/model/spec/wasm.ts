/** The rules for the module of `runtime: wasm` (docs/reference/runtimes.md). */

import type * as z from 'zod/mini';
import { partsOf } from './paths.ts';

/** The artifact that is the module, or the folder that contains it. */
export function artifactOfModule<Artifact extends { readonly path: string }>(
  module: string,
  artifacts: readonly Artifact[],
): Artifact | undefined {
  const names = partsOf(module);
  return artifacts.find(({ path }) => partsOf(path).every((name, at) => name === names[at]));
}

export function checkModule(spec: {
  readonly module?: string;
  readonly artifacts: readonly { readonly path: string }[];
}): z.core.$ZodRawIssue[] {
  const { artifacts, module } = spec;
  if (module === undefined || artifactOfModule(module, artifacts)) return [];
  const message =
    'no entry in artifacts has this path; add one, or use moduleFile for a local file';
  return [{ code: 'custom', input: spec, path: ['module'], message }];
}
