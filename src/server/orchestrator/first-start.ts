/**
 * Sets up what a new orchestrator needs when it first gains a leader: the operator's token, and the
 * membership of the node in the same process.
 */

import { certificateFingerprint } from '../../adapters/tls/fingerprint.ts';
import { makeToken } from '../../adapters/tls/token-secret.ts';
import { CodedError } from '../../core/model/errors.ts';
import { parseToken } from '../../core/model/token.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import { admitLocalNode } from '../../drivers/orchestrator/admit-local-node.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import { followRotations } from '../../formats/pinned-ca.ts';
import type { Store } from '../../ports/store.ts';
import { readText, writeText } from '../documents.ts';
import type { ReplicaIdentity } from '../replica/replica-identity.ts';
import type { Subsystem } from '../subsystem.ts';
import type { Profile } from '../up/profile.ts';

export const ADMIN_TOKEN = 'admin-token';

export interface FirstStartComponents {
  readonly store: Store;
  readonly identity: Pick<ReplicaIdentity, 'caPem' | 'publicKeyFingerprint' | 'replica'>;
  readonly core: Pick<Orchestrator, 'state' | 'leads'>;
  readonly driver: Pick<OrchestratorDriver, 'submit'>;
}

/**
 * The operator's token. It is stored beside the log, so that a lost CLI context can be recreated.
 */
export class AdminToken implements Subsystem {
  readonly #components: FirstStartComponents;
  readonly #profile: Profile;
  #text: string | null = null;

  constructor(components: FirstStartComponents, profile: Profile) {
    this.#components = components;
    this.#profile = profile;
  }

  /**
   * The token, or null on a replica that joined an existing group. A revoked token is null too, so
   * that it does not replace its successor in the operator's context.
   */
  get text(): string | null {
    const { core, identity } = this.#components;
    const token = parseToken(this.#text ?? '');
    if (this.#text === null || !token.ok || !core.state.tokens.has(token.value.id)) return null;
    return followRotations(this.#text, identity.replica);
  }

  async start(): Promise<void> {
    const { store, core } = this.#components;
    this.#text = (await readText(store, ADMIN_TOKEN))?.trim() ?? null;
    if (this.#text !== null && !parseToken(this.#text).ok)
      throw new CodedError('data_dir_corrupt', `documents/${ADMIN_TOKEN} contains no token`);
    if (this.#text === null && core.leads && !this.#profile.group)
      this.#text = await this.#create();
  }

  async #create(): Promise<string> {
    const { store, identity, driver } = this.#components;
    const { text, id, secretHash } = makeToken(certificateFingerprint(identity.caPem));
    const created = await driver.submit({
      type: 'createToken',
      id,
      secretHash,
      role: 'admin',
      expiresAtMs: null,
      uses: null,
    });
    if (!created.ok) throw new CodedError(created.error.code, created.error.what);
    await writeText(store, ADMIN_TOKEN, `${text}\n`);
    return text;
  }
}

/** Registers the node in this process as a child of the orchestrator (see `admitLocalNode`). */
export function ensureLocalMember(
  { identity, core, driver }: FirstStartComponents,
  name: string,
): Promise<void> {
  const newToken = () => makeToken(certificateFingerprint(identity.caPem));
  return admitLocalNode({ core, driver, newToken }, name, identity.publicKeyFingerprint);
}
