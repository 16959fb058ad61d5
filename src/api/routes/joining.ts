/** Joining, and renewal of certificates (core/model/messages/join.ts has the messages). */
import type { FastifyRequest } from 'fastify';
import {
  caResponseSchema,
  joinRequestSchema,
  joinResponseSchema,
  renewRequestSchema,
  renewResponseSchema,
} from '../../core/model/messages/join.ts';
import type { Api, JoinService, RouteContext } from '../context.ts';
import { authenticatedPeer, JOIN_ERRORS } from '../membership.ts';

const tags = ['joining'];

export function joiningRoutes(api: Api, context: RouteContext, admission: JoinService): void {
  api.get(
    '/v1/ca',
    {
      schema: {
        operationId: 'getCa',
        summary: 'Returns the CA certificate, whose hash is in each token, and the time',
        tags,
        response: { 200: caResponseSchema },
      },
      config: { access: 'unauthenticated' },
    },
    () => ({
      caPem: admission.caPem,
      formerCas: admission.formerCas,
      nowMs: context.clock.nowMs(),
      endorsements: context.endorsements?.(),
    }),
  );

  api.post(
    '/v1/join',
    {
      schema: {
        operationId: 'join',
        summary: 'Adds a node or a cluster, with a token of the role worker or cluster',
        tags,
        body: joinRequestSchema,
        response: { 200: joinResponseSchema },
      },
      config: {
        access: 'unauthenticated',
        errors: JOIN_ERRORS,
      },
    },
    (request) => admission.join(request.body),
  );

  const certified = (request: FastifyRequest) => authenticatedPeer(request, admission);

  api.post(
    '/v1/renew',
    {
      // Authenticate before validating the body, so that an unauthenticated client gets no
      // validation details.
      onRequest: async (request) => void certified(request),
      schema: {
        operationId: 'renew',
        summary: 'Renews the certificate of a member, which must present its current certificate',
        tags,
        body: renewRequestSchema,
        response: { 200: renewResponseSchema },
      },
      config: { access: 'certificate', errors: ['certificate_refused', 'not_a_member'] },
    },
    (request) => admission.renew(certified(request), request.body),
  );
}
