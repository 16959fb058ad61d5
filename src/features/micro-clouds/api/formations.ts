/**
 * The routes through which free nodes query their home about their cluster
 * (features/micro-clouds/core/formation.ts).
 */

import type { FastifyRequest } from 'fastify';
import type { Api, JoinService } from '../../../api/context.ts';
import { authenticatedPeer } from '../../../api/membership.ts';
import { outcomeSchema } from '../../../api/schemas.ts';
import { type JoinResponse, joinResponseSchema } from '../../../core/model/messages/join.ts';
import type { ChildPeer } from '../../../core/model/messages/membership.ts';
import type { RequestOutcome } from '../../../core/model/requests.ts';
import {
  type Formation,
  type FormationProblem,
  type FoundRequest,
  formationProblemSchema,
  formationResponseSchema,
  foundRequestSchema,
} from '../core/formation.ts';

const tags = ['joining'];
const errors = ['certificate_refused', 'not_a_member'] as const;

/**
 * Serves the free nodes of this orchestrator (src/features/micro-clouds/node/formation-handler.ts).
 */
export interface FormationService {
  /** Returns the node's formation, or null if the node is free. Throws `not_a_member`. */
  formationOf(peer: ChildPeer): Formation | null;
  /** Rejects with a CodedError. */
  found(peer: ChildPeer, request: FoundRequest): Promise<JoinResponse>;
  /** Rejects with a CodedError. */
  reportProblem(peer: ChildPeer, problem: FormationProblem): Promise<RequestOutcome>;
}

export function formationRoutes(
  api: Api,
  admission: Pick<JoinService, 'peerOf'>,
  formations: FormationService,
): void {
  const certified = (request: FastifyRequest) => authenticatedPeer(request, admission);
  // Authenticate before validating the body, so that an unauthenticated client gets no validation
  // details.
  const onRequest = async (request: FastifyRequest) => void certified(request);

  api.get(
    '/v1/formation',
    {
      onRequest,
      schema: {
        operationId: 'getFormation',
        summary: 'Returns the cluster that the calling node belongs to',
        tags,
        response: { 200: formationResponseSchema },
      },
      config: { access: 'certificate', errors },
    },
    (request) => ({ formation: formations.formationOf(certified(request)) }),
  );

  api.post(
    '/v1/formation/found',
    {
      onRequest,
      schema: {
        operationId: 'foundCluster',
        summary: 'Adds the cluster that the calling node has founded',
        tags,
        body: foundRequestSchema,
        response: { 200: joinResponseSchema },
      },
      config: { access: 'certificate', errors: [...errors, 'conflict'] },
    },
    (request) => formations.found(certified(request), request.body),
  );

  api.post(
    '/v1/formation/problem',
    {
      onRequest,
      schema: {
        operationId: 'reportFormationProblem',
        summary: 'Reports why the calling node cannot join its cluster',
        tags,
        body: formationProblemSchema,
        response: { 200: outcomeSchema },
      },
      config: { access: 'certificate', errors: [...errors, 'conflict'] },
    },
    (request) => formations.reportProblem(certified(request), request.body),
  );
}
