/** Reads the metrics of an instance over the tree, for Prometheus (ADR 0040). */
import type { IncomingMessage } from 'node:http';
import { Tunnel } from '../../../adapters/streams/tunnel.ts';
import { secureAsClient } from '../../../adapters/tls/peer-tls.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { KEY, METRICS_PORT, PORT, PROTOCOL } from '../../../core/model/messages/connections.ts';
import { sendRequest } from '../../../io/http-client.ts';
import type { ReplicaIdentity } from '../../../server/replica/replica-identity.ts';
import type { Relay } from './relay.ts';

export interface InstanceMetricsComponents {
  readonly relay: Pick<Relay, 'openInstance'>;
  readonly identity: Pick<ReplicaIdentity, 'publicKeyFingerprint' | 'replica'>;
}

/** Fetches the metrics of one instance. Rejects with a `CodedError`. */
export async function readInstanceMetrics(
  { identity, relay }: InstanceMetricsComponents,
  instance: string,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const { headers, stream } = await relay.openInstance(instance, identity.publicKeyFingerprint);
  const tunnel = new Tunnel(await secureAsClient(stream, identity.replica, String(headers[KEY])));
  const close = () => tunnel.close();
  signal.addEventListener('abort', close, { once: true });
  try {
    const port = { [PROTOCOL]: 'tcp', [PORT]: METRICS_PORT };
    const { stream: connection } = await tunnel.open(port);
    const response = await sendRequest({
      to: { connection },
      path: '/metrics',
      headers: { host: instance, connection: 'close' },
    }).catch((error: Error) => Promise.reject(new CodedError('unreachable', error.message)));
    return response.once('close', close);
  } catch (error) {
    close();
    throw error;
  }
}
