/** `moduleFile` in a manifest: a local WebAssembly module, which becomes an artifact. */
import { ok, type Result, refused } from '../../core/base/result.ts';
import type { Resource } from '../../core/kinds/kind.ts';
import { API_VERSION } from '../../core/model/spec/service.ts';
import type { LocalFiles } from './manifest-source.ts';

const SUFFIX = '-module';
/** The maximum length of a name without the suffix. */
const NAME_LENGTH = 63 - SUFFIX.length;

export interface ModuleArtifact {
  /**
   * The same spec with `module` and an entry in `artifacts`, because the API supports only those.
   */
  readonly spec: Record<string, unknown>;
  readonly artifact: Resource;
  readonly contentsPath: string;
}

/**
 * Replaces `moduleFile` in a spec with an artifact that is named after `owner`, the service or
 * task. An error message refers to the field `moduleFile`.
 */
export async function readModuleFile(
  files: LocalFiles,
  owner: string,
  { moduleFile, artifacts = [], ...rest }: Record<string, unknown>,
): Promise<Result<ModuleArtifact, string>> {
  if (rest.module !== undefined) return refused('use either module or moduleFile, not both');
  if (typeof moduleFile !== 'string') return refused('expected the path of a file');
  if (!files.hash) return refused('only the command line can send a module: tendril apply -f FILE');
  if ((await files.typeOf(moduleFile)) !== 'file') return refused(`${moduleFile} is not a file`);
  const hashed = await files.hash(moduleFile);
  if (!hashed.ok) return refused(`${moduleFile} ${hashed.error}`);
  const { path: contentsPath, ...blob } = hashed.value;
  const name = owner.replace(/^[^.]*/, (short) => `${short.slice(0, NAME_LENGTH)}${SUFFIX}`);
  const module = moduleFile.slice(moduleFile.lastIndexOf('/') + 1);
  const all = Array.isArray(artifacts) ? [...artifacts, { name, path: module }] : artifacts;
  return ok({
    spec: { ...rest, module, artifacts: all },
    artifact: {
      apiVersion: API_VERSION,
      kind: 'Artifact',
      metadata: { name, labels: {} },
      spec: { ...blob, folder: false },
    },
    contentsPath,
  });
}
