/** How a simulated box joins its orchestrator. */

import type { ClientRequest } from '../../core/model/requests.ts';
import { sha256 } from '../../drivers/sha256.ts';
import { SECRET_HASH } from '../node-machine.ts';

export const SOFTWARE = '1.0.0';

export function joinRequests(
  name: string,
  role: 'cluster' | 'free' | 'worker',
): readonly ClientRequest[] {
  const secretHash = SECRET_HASH;
  const kind = role === 'cluster' ? 'cluster' : 'node';
  const publicKeyFingerprint = sha256(name);
  return [
    { type: 'createToken', id: role, role, secretHash, expiresAtMs: null, uses: null },
    { type: 'registerChild', name, kind, publicKeyFingerprint, tokenId: role, secretHash },
  ];
}
