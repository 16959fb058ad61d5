/** A client that has only a token and an address, as a new user has. */
import { ApiClient } from '../../src/cli/api/api-client.ts';
import { ApiTransport } from '../../src/cli/api/transport.ts';
import { UserClient } from '../../src/cli/api/user-client.ts';
import type { Deployment } from './deployment.ts';

/** Each call has a new connection, so it checks the CA of the orchestrator again. */
export function asHolderOf(deployment: Deployment, orchestrator: string, token: string) {
  const call = async <T>(work: (client: ApiClient) => Promise<T>): Promise<T> => {
    const { server } = await deployment.target(orchestrator);
    const target = { origin: '--server', server, token, caPem: null };
    const client = new ApiClient(new ApiTransport(target, new AbortController().signal));
    try {
      return await work(client);
    } finally {
      await client.close();
    }
  };
  return { call, whoami: () => call(({ transport }) => new UserClient(transport).whoami()) };
}
