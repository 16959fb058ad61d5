/**
 * Handles the requests that free nodes send to their home about their cluster
 * (features/micro-clouds/core/formation.ts).
 */
import type { Result } from '../../../core/base/result.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { JoinResponse } from '../../../core/model/messages/join.ts';
import { type ChildPeer, isMember } from '../../../core/model/messages/membership.ts';
import type {
  ClientRequest,
  RequestOutcome,
  RequestRefusal,
} from '../../../core/model/requests.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import type {
  CertificateSigner,
  JoinHandlerInit,
} from '../../../drivers/orchestrator/join-handler.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { Formation, FormationProblem, FoundRequest } from '../core/formation.ts';
import { formationForCutOffNode } from '../core/orchestrator/child-formations.ts';
import { logMessage } from './message-log.ts';

export interface FormationHandlerComponents {
  readonly clock: Clock;
  readonly core: Pick<Orchestrator, 'state' | 'viewContext'>;
  readonly logger: Logger;
  readonly signer: CertificateSigner;
  readonly submit: (request: ClientRequest) => Promise<Result<RequestOutcome, RequestRefusal>>;
}

export class FormationHandler {
  readonly #components: FormationHandlerComponents;
  readonly #init: JoinHandlerInit;

  constructor(components: FormationHandlerComponents, init: JoinHandlerInit) {
    this.#components = components;
    this.#init = init;
  }

  /** Returns the node's formation, or null if it belongs to no cluster. Throws `not_a_member`. */
  formationOf(peer: ChildPeer): Formation | null {
    this.#checkNode(peer);
    const { clock, core, logger } = this.#components;
    const formation = formationForCutOffNode(core.viewContext(clock.nowMs()), peer.name);
    logMessage(logger, { type: 'response', node: peer.name, formation });
    return formation;
  }

  /** Returns a certificate for the cluster. Throws `not_a_member`, `conflict`. */
  async found(
    peer: ChildPeer,
    { caFingerprint, csrPem, number, url }: FoundRequest,
  ): Promise<JoinResponse> {
    const { clock, signer } = this.#components;
    this.#checkNode(peer);
    const { publicKeyFingerprint } = await signer.readRequest(csrPem);
    const { name } = await this.#submit({
      type: 'foundCluster',
      node: peer.name,
      number,
      url,
      caFingerprint,
      publicKeyFingerprint,
    });
    const nowMs = clock.nowMs();
    return {
      certificatePem: await signer.signChild({ csrPem, name, kind: 'cluster', nowMs }),
      caPem: signer.caPem,
      ...this.#init,
    };
  }

  /**
   * Records that the node cannot take its role in a formation. Throws `not_a_member` or `conflict`.
   */
  reportProblem(peer: ChildPeer, { number, reason }: FormationProblem): Promise<RequestOutcome> {
    this.#checkNode(peer);
    return this.#submit({ type: 'reportFormationProblem', node: peer.name, number, reason });
  }

  async #submit(request: ClientRequest): Promise<RequestOutcome> {
    const outcome = await this.#components.submit(request);
    if (outcome.ok) return outcome.value;
    const { code, details, what } = outcome.error;
    throw new CodedError(code, what, details);
  }

  #checkNode(peer: ChildPeer): void {
    const record = this.#components.core.state.children.get(peer.name)?.record;
    if (!isMember(record, peer) || !record.isFree) throw new CodedError('not_a_member', peer.name);
  }
}
