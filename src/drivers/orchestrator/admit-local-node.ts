/** Makes the node in the process of a leading replica a child of its orchestrator. */
import { CodedError } from '../../core/model/errors.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type { OrchestratorDriver } from './orchestrator-driver.ts';

export interface LocalAdmissionComponents {
  readonly core: Pick<Orchestrator, 'state'>;
  readonly driver: Pick<OrchestratorDriver, 'submit'>;
  readonly newToken: () => { readonly id: string; readonly secretHash: string };
}

/**
 * Admits the local node through the normal join procedure, using a temporary token. Does nothing if
 * the node is already a child, and rejects with a `CodedError` if it is refused.
 */
export async function admitLocalNode(
  { core, driver, newToken }: LocalAdmissionComponents,
  name: string,
  publicKeyFingerprint: string,
): Promise<void> {
  if (core.state.children.has(name)) return;
  const { id, secretHash } = newToken();
  await driver.submit({
    type: 'createToken',
    id,
    secretHash,
    role: 'worker',
    expiresAtMs: null,
    uses: 1,
  });
  const joined = await driver.submit({
    type: 'registerChild',
    kind: 'node',
    name,
    publicKeyFingerprint,
    tokenId: id,
    secretHash,
  });
  if (!joined.ok) throw new CodedError(joined.error.code, joined.error.what);
  await driver.submit({ type: 'revokeToken', id });
}
