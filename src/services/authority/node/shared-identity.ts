/**
 * The voters of a cluster share one key at its parent. A new key passes through the cluster's log
 * before it is used, so that the next leader has it too (rotation/never-locked-out). A voter joins
 * before its log runs, so it offers the key of a new join afterwards.
 */
import type { ChildIdentity } from '../../../adapters/tls/dial.ts';
import { keyFingerprint } from '../../../adapters/tls/fingerprint.ts';
import { keysOf } from '../../../adapters/tls/key-ring.ts';
import { sleep } from '../../../async/sleep.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { IdentityOffer } from '../../../core/model/messages/join.ts';
import type { SecretCipher } from '../../../core/model/spec/secrets.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import type { OrchestratorDriver } from '../../../drivers/orchestrator/orchestrator-driver.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { ParentMembership } from '../../../server/membership.ts';
import type { ReplicatedGroup } from '../../../server/replica/replicated-group.ts';
import { authorityOf } from '../core/state.ts';

const ELECTION_CHECKS = 50;
const ELECTION_CHECK_MS = 100;

export interface SharedIdentityComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly identity: { readonly cipher: SecretCipher | null };
  readonly core: Pick<Orchestrator, 'leads' | 'state'>;
  readonly driver: Pick<OrchestratorDriver, 'submit'>;
  readonly group: Pick<ReplicatedGroup, 'leader'> & { readonly log: { wantLeadership(): void } };
}

export class SharedIdentity {
  readonly #components: SharedIdentityComponents;
  readonly #onChanged: () => unknown;
  #passed: string | undefined;
  /** The last key file that the log was found to have. */
  #foundInLog = '';

  constructor(components: SharedIdentityComponents, onChanged: () => unknown) {
    this.#components = components;
    this.#onChanged = onChanged;
  }

  /** See `ShareIdentity`. Rejects on a follower. */
  async commit(next: ChildIdentity): Promise<ChildIdentity> {
    const { clock, core, driver, group } = this.#components;
    // With leadership on demand, an idle group has no leader.
    if (!core.leads && group.leader === null) group.log.wantLeadership();
    for (let checks = 0; !core.leads && checks < ELECTION_CHECKS; checks++)
      await sleep(clock, ELECTION_CHECK_MS);
    const outcome = await driver.submit({
      type: 'shareParentIdentity',
      formerKey: keyFingerprint(keysOf(next.keyPem)[1] ?? ''),
      sealed: this.#cipher.seal(JSON.stringify(next)),
    });
    if (!outcome.ok) throw new CodedError(outcome.error.code, outcome.error.what);
    return this.#read();
  }

  /** Hands the identity in the log to this voter's membership, if it has changed. */
  passTo(membership: Pick<ParentMembership, 'adopt'>): void {
    const { core, identity, logger } = this.#components;
    const sealed = authorityOf(core.state).parentIdentity?.sealed;
    if (sealed === this.#passed || identity.cipher === null) return;
    this.#passed = sealed;
    this.#read()
      .then((shared) => membership.adopt(shared))
      .then(this.#onChanged, (error: unknown) =>
        logger.warn({ problem: String(error) }, "cannot store this site's new key"),
      );
  }

  /** Null if the log has the voter's key, or if the cluster has never had another one. */
  offer(own: ChildIdentity): IdentityOffer | null {
    const { core, identity } = this.#components;
    if (own.keyPem === this.#foundInLog || identity.cipher === null) return null;
    const { parentIdentity, revision = 0 } = authorityOf(core.state);
    const [key = '', former] = keysOf(own.keyPem);
    const logged = parentIdentity ? keysOf(this.#open(parentIdentity.sealed).keyPem) : [];
    if (former === undefined || logged.includes(key)) {
      this.#foundInLog = own.keyPem;
      return null;
    }
    // The others adopt only a successor of their key, and this voter may have missed a rotation.
    const keyPem = [...new Set([...keysOf(own.keyPem), ...logged])].join('');
    const sealed = this.#cipher.seal(JSON.stringify({ ...own, keyPem }));
    return { formerKey: keyFingerprint(former), sealed, revision };
  }

  #open(sealed: string): ChildIdentity {
    return JSON.parse(this.#cipher.open(sealed));
  }

  async #read(): Promise<ChildIdentity> {
    const { parentIdentity } = authorityOf(this.#components.core.state);
    return this.#open(parentIdentity?.sealed ?? '');
  }

  get #cipher(): SecretCipher {
    const { cipher } = this.#components.identity;
    if (cipher === null)
      throw new CodedError('unavailable', 'this replica does not have the CA key');
    return cipher;
  }
}
