import { dialPath } from '../../../adapters/streams/dial-back.ts';
import { Tunnel } from '../../../adapters/streams/tunnel.ts';
import { type ChildIdentity, dialOptions } from '../../../adapters/tls/dial.ts';
import { TUNNEL_PATH } from '../../../core/model/messages/connections.ts';

/**
 * Opens a tunnel to the parent at `parentUrl`, such as `https://host:7443`. Rejects with a
 * `CodedError`.
 */
export async function dialTunnel(
  parentUrl: string,
  identity: ChildIdentity,
  keepaliveMs?: number,
): Promise<Tunnel> {
  const options = { ...dialOptions(identity), keepaliveMs };
  return new Tunnel(await dialPath(parentUrl, TUNNEL_PATH, options));
}
