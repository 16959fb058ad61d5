/** `tendril apply --commit` */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Manifest } from '../../../cli/manifest/parse-manifests.ts';
import type { Shell } from '../../../cli/shell.ts';
import type { GitCommit } from '../../../core/model/application-requests.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { parseCommit, SHOW_COMMIT } from '../../../core/model/rollouts/commit.ts';

/** Looks up a revision in the repository of the working directory. */
export async function readLocalCommit({ cwd, env }: Shell, revision: string): Promise<GitCommit> {
  try {
    const words = [...SHOW_COMMIT, `${revision}^{commit}`, '--'];
    return parseCommit((await promisify(execFile)('git', words, { cwd, env })).stdout);
  } catch (error) {
    const [cause] = String(Object(error).stderr || 'git is not installed').split('\n');
    throw new CodedError('invalid_request', `--commit ${revision} cannot be read: ${cause}`);
  }
}

/** Adds the commit to each application. Throws if there is none. */
export function withCommit(manifests: readonly Manifest[], commit: GitCommit): Manifest[] {
  if (!manifests.some(({ members }) => members))
    throw new CodedError('invalid_request', '--commit needs an application or a Compose project');
  return manifests.map((manifest) => {
    const { members, resource } = manifest;
    const spec = { ...Object(resource.spec), commit };
    return members ? { ...manifest, resource: { ...resource, spec } } : manifest;
  });
}
