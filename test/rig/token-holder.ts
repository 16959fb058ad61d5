/** A client that has only a token and an address, as a new user has. */
import { ApiClient } from '../../src/cli/api/api-client.ts';
import { ApiTransport } from '../../src/cli/api/transport.ts';
import { UserClient } from '../../src/cli/api/user-client.ts';
import type { Deployment } from './deployment.ts';

/**
 * Each call has a new connection, so it checks the CA of the orchestrator again. `path`: `root`, or
 * that of a cluster.
 */
export function asHolderOf(deployment: Deployment, path: string, token: string) {
  const names = path.split('/');
  const site = path === 'root' ? [] : names;
  const call = async <T>(work: (client: ApiClient) => Promise<T>): Promise<T> => {
    const { server } = await deployment.target(names.at(-1) ?? path);
    const target = { origin: '--server', server, site, token, caPem: null };
    const client = new ApiClient(new ApiTransport(target, new AbortController().signal));
    try {
      return await work(client);
    } finally {
      await client.close();
    }
  };
  return { call, whoami: () => call(({ transport }) => new UserClient(transport).whoami()) };
}
