/**
 * Admits children, on the side of the parent. The order of the steps matters:
 *
 *   schema -> clocks -> token -> certificate request -> admission (dry) -> commit -> sign
 *
 * Cheap checks come first, so that a client without a token causes neither computation nor writes.
 * The record of the child is committed before its certificate is signed, so the log knows every
 * certificate. After a crash between commit and answer, the child sends the request again
 * (admission/idempotent-retry).
 */
import type { Result } from '../../core/base/result.ts';
import { CodedError } from '../../core/model/errors.ts';
import {
  type JoinResponse,
  joinRequestSchema,
  type RenewResponse,
  renewRequestSchema,
} from '../../core/model/messages/join.ts';
import {
  type ChildKind,
  type ChildPeer,
  type ChildRecord,
  isMember,
  type PresentedKey,
  type TokenRecord,
} from '../../core/model/messages/membership.ts';
import type { RequestRefusal } from '../../core/model/requests.ts';
import {
  type AdmissionRequest,
  admit,
  checkToken,
} from '../../core/orchestrator/children/admission.ts';
import type { Clock } from '../../ports/clock.ts';
import {
  checkClocks,
  checkRenewedKey,
  parseBody,
  readCredentials,
  unwrap,
} from './join-request.ts';

/** Looks up and registers children in the orchestrator's state. */
export interface ChildRegistry {
  token(request: Pick<AdmissionRequest, 'tokenId' | 'name'>): TokenRecord | undefined;
  child(name: string): ChildRecord | undefined;
  /** Resolves once the request is committed or refused. `admit` decides on the committed state. */
  register(request: AdmissionRequest): Promise<Result<unknown, RequestRefusal>>;
}

export interface CertificateSigner {
  readonly caPem: string;
  /** Parses a certificate signing request. Throws `invalid_request` if it is invalid. */
  readRequest(csrPem: string, succession?: string): Promise<PresentedKey>;
  signChild(input: {
    readonly csrPem: string;
    readonly succession?: string | undefined;
    readonly name: string;
    readonly kind: ChildKind;
    readonly nowMs: number;
  }): Promise<string>;
}

export interface JoinHandlerComponents {
  readonly registry: ChildRegistry;
  readonly signer: CertificateSigner;
  readonly clock: Clock;
  /** Returns the hex-encoded SHA-256 hash of a secret. */
  readonly hashSecret: (secret: string) => string;
}

export interface JoinHandlerInit {
  readonly orchestratorName: string;
  /** The URL of the external broker for uplinks, if there is one. */
  readonly broker?: string;
}

export class JoinHandler {
  readonly #components: JoinHandlerComponents;
  readonly #init: JoinHandlerInit;

  constructor(components: JoinHandlerComponents, init: JoinHandlerInit) {
    this.#components = components;
    this.#init = init;
  }

  /**
   * Validates a join request and admits the child. Throws a CodedError with the reason for a
   * refusal.
   */
  async join(body: unknown): Promise<JoinResponse> {
    const { registry, signer, clock, hashSecret } = this.#components;
    const {
      name,
      kind,
      csrPem,
      nowMs: childNowMs,
      token: tokenText,
    } = parseBody(joinRequestSchema, body);
    const nowMs = clock.nowMs();
    checkClocks(name, childNowMs, nowMs);

    const { secretHash, tokenId } = readCredentials(tokenText, hashSecret);
    const token = registry.token({ name, tokenId });
    if (unwrap(checkToken(token, secretHash, nowMs)).role === 'enrol')
      throw new CodedError(
        'wrong_role',
        'an enrolment token needs --enrol URL instead of --join or --parent',
      );
    // This name is reserved for the node in the orchestrator's process, even if there is none now.
    if (name === this.#init.orchestratorName) throw new CodedError('name_taken', name);
    const { publicKeyFingerprint } = await signer.readRequest(csrPem);
    const request: AdmissionRequest = {
      tokenId,
      secretHash,
      name,
      kind,
      publicKeyFingerprint,
      nowMs,
    };
    unwrap(admit(request, token, registry.child(name)), name);
    const registered = await registry.register(request);
    if (!registered.ok)
      throw new CodedError(registered.error.code, registered.error.what, registered.error.details);
    return {
      certificatePem: await signer.signChild({ csrPem, name, kind, nowMs }),
      caPem: signer.caPem,
      ...this.#init,
      ...(registry.child(name)?.isFree ? { isFree: true } : {}),
    };
  }

  /** Signs a new certificate for a member. Throws `not_a_member`, `invalid_request`. */
  async renew(peer: ChildPeer, body: unknown): Promise<RenewResponse> {
    const { registry, signer, clock } = this.#components;
    const { csrPem, succession } = parseBody(renewRequestSchema, body);
    if (!isMember(registry.child(peer.name), peer)) throw new CodedError('not_a_member', peer.name);
    checkRenewedKey(registry.child(peer.name), await signer.readRequest(csrPem, succession));
    const { caPem } = signer;
    const certificatePem = await signer.signChild({
      csrPem,
      succession,
      name: peer.name,
      kind: peer.kind,
      nowMs: clock.nowMs(),
    });
    return { certificatePem, caPem };
  }
}
