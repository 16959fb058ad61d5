/** Explains the usual mix-ups of `--site` and `--name` in `tendril node approve`. */
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { CodedError } from '../../../core/model/errors.ts';

export async function checkApprovalTarget(
  { transport }: ApiClient,
  machine: string,
  name: string | undefined,
): Promise<void> {
  const { cluster } = transport;
  const commandFor = (path: readonly string[]) => {
    const site = path.length > 1 ? ` --site ${path.slice(0, -1).join('/')}` : '';
    return `tendril node approve ${machine}${site} --name ${path.at(-1)}`;
  };
  if (name?.includes('/')) {
    const hint = `For a node of a site: ${commandFor([...cluster, ...name.split('/')])}. For a site in a region, add --role site.`;
    throw new HintedError('invalid_request', '--name takes a name, not a path', [], hint);
  }
  if (cluster.length === 0) return;
  await transport.json('GET', '/v1/enrolments').catch((error: unknown) => {
    if (!(error instanceof CodedError) || error.code !== 'not_found') throw error;
    const hint = `--site adds a node to a running site. For its first box: ${commandFor(cluster)} --role site`;
    throw new HintedError('not_found', `no site ${cluster.join('/')} has joined`, [], hint);
  });
}
