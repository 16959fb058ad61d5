/** Finds out with a TLS handshake which replica of an authority is at an address. */
import type { ReplicaId } from '../../core/raft/membership.ts';
import { addressOf, dial } from '../../io/dial.ts';
import { dialOptions, type Trust } from './dial.ts';
import { replicaOf } from './identity-name.ts';

const TIMEOUT_MS = 4_000;

/** Resolves to null if the address is unreachable, or if another server responds there. */
export function identifyReplica(url: string, trust: Trust): Promise<ReplicaId | null> {
  return new Promise((resolve) => {
    const socket = dial(addressOf(new URL(url), 443), dialOptions(trust));
    const timer = setTimeout(() => socket.destroy(), TIMEOUT_MS).unref();
    socket.on('error', () => socket.destroy());
    socket.once('secureConnect', () => {
      resolve(replicaOf(socket.getPeerCertificate().subjectaltname)?.id ?? null);
      socket.resume().end();
    });
    socket.once('close', () => {
      clearTimeout(timer);
      resolve(null);
    });
  });
}
