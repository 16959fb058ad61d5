/**
 * The replicas of this orchestrator. Each replica responds with its own view, even without a
 * leader. Replicas authenticate each other with their certificates.
 */

import type { FastifyRequest } from 'fastify';
import {
  identityOfferSchema,
  issuedCertificatesSchema,
  replicaJoinRequestSchema,
  replicaJoinResponseSchema,
  replicaMoveRequestSchema,
  replicaRenewRequestSchema,
  sealedSchema,
} from '../../core/model/messages/join.ts';
import { pendingActionSchema } from '../../core/model/views/audit.ts';
import { groupViewSchema } from '../../core/model/views/replicas.ts';
import { type Api, type ReplicaGroup, submit } from '../context.ts';
import { authenticatedPeer, JOIN_ERRORS, requireVoter } from '../membership.ts';
import { emptySchema, nameParamsSchema, outcomeSchema, replicaRoleBodySchema } from '../schemas.ts';

const tags = ['replicas'];
const forVoters = {
  access: 'certificate',
  checksSenderFirst: true,
  errors: ['certificate_refused', 'not_a_member', 'forbidden', 'unavailable'],
} as const;

export function replicaRoutes(api: Api, group: ReplicaGroup): void {
  userRoutes(api, group);
  joinRoute(api, group);
  memberRoutes(api, group);
  parentIdentityRoute(api, group);
  api.post(
    '/v1/replicas/audit',
    {
      onRequest: async (request) => requireVoter(request, group, 'add audit records'),
      schema: {
        operationId: 'addAuditRecord',
        summary: 'Adds an audit record that a voter could not commit while it led',
        tags,
        body: pendingActionSchema,
        response: { 200: emptySchema },
      },
      config: forVoters,
    },
    ({ body }) => group.record(body).then(() => ({})),
  );
}

function userRoutes(api: Api, group: ReplicaGroup): void {
  api.get(
    '/v1/replicas',
    {
      schema: {
        operationId: 'listReplicas',
        summary: 'Lists the replicas of this orchestrator, as seen by the replica that responds',
        description:
          'Works without a leader, but only the leader knows how far behind the other replicas are.',
        tags,
        response: { 200: groupViewSchema },
      },
      config: { permission: 'nodes.read' },
    },
    () => group.view(),
  );

  api.post(
    '/v1/replicas/:name/role',
    {
      schema: {
        operationId: 'setReplicaRole',
        summary: 'Makes a replica a voter or a learner, as soon as possible',
        tags,
        params: nameParamsSchema,
        body: replicaRoleBodySchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'system.write', errors: ['not_found', 'conflict', 'limit_reached'] },
    },
    (request) =>
      submit(request, {
        type: 'setReplicaRole',
        name: request.params.name,
        role: request.body.role,
      }),
  );
}

function joinRoute(api: Api, group: ReplicaGroup): void {
  api.post(
    '/v1/replicas/join',
    {
      schema: {
        operationId: 'joinReplica',
        summary: 'Adds a replica, with a token of the role voter or learner',
        tags,
        body: replicaJoinRequestSchema,
        response: { 200: replicaJoinResponseSchema },
      },
      config: {
        access: 'unauthenticated',
        errors: JOIN_ERRORS,
      },
    },
    (request) => group.join(request.body),
  );
}

/** Adds the routes that other replicas call. They authenticate with their certificates. */
function memberRoutes(api: Api, group: ReplicaGroup): void {
  const certified = (request: FastifyRequest) => authenticatedPeer(request, group);
  // Authenticate before validating the body, so that an unauthenticated client gets no validation
  // details.
  const onRequest = async (request: FastifyRequest) => void certified(request);
  const config = {
    access: 'certificate',
    errors: ['certificate_refused', 'not_a_member', 'unavailable'],
  } as const;

  api.post(
    '/v1/replicas/renew',
    {
      onRequest,
      schema: {
        operationId: 'renewReplica',
        summary: 'Renews the certificates of a replica',
        tags,
        body: replicaRenewRequestSchema,
        response: { 200: issuedCertificatesSchema },
      },
      config,
    },
    (request) => group.renew(certified(request), request.body),
  );

  api.post(
    '/v1/replicas/secrets',
    {
      onRequest,
      schema: {
        operationId: 'replicaSecrets',
        summary: 'Returns the keys of the orchestrator to a voter, encrypted for its key',
        tags,
        response: { 200: sealedSchema },
      },
      config,
    },
    (request) => group.secrets(certified(request)),
  );

  api.post(
    '/v1/replicas/move',
    {
      onRequest,
      schema: {
        operationId: 'moveReplica',
        summary: 'Changes the address of a replica',
        tags,
        body: replicaMoveRequestSchema,
        response: { 200: outcomeSchema },
      },
      config,
    },
    async (request) => {
      const peer = certified(request);
      await group.move(peer, request.body);
      return { effect: 'changed' as const, name: peer.name };
    },
  );
}

function parentIdentityRoute(api: Api, group: ReplicaGroup): void {
  api.post(
    '/v1/replicas/parent-identity',
    {
      onRequest: async (request) => requireVoter(request, group, 'share keys'),
      schema: {
        operationId: 'shareParentIdentity',
        summary: 'Passes the key with which a voter has joined the parent to the other voters',
        tags,
        body: identityOfferSchema,
        response: { 200: emptySchema },
      },
      config: forVoters,
    },
    async (request) => {
      await group.shareParentIdentity(request.body);
      return {};
    },
  );
}
