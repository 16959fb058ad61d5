/** The routes of pairs: a site's for its own pair, and a parent's as the witness. */
import type { FastifyRequest } from 'fastify';
import * as z from 'zod/mini';
import { type Api, type JoinService, submit } from '../../../api/context.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { authenticatedPeer } from '../../../api/membership.ts';
import { nameParamsSchema, outcomeSchema } from '../../../api/schemas.ts';
import type { ChildPeer } from '../../../core/model/messages/membership.ts';
import {
  type PairOrder,
  type PairResponse,
  pairOrderSchema,
  pairResponseSchema,
  pairTokenSchema,
  REGISTER_PATH,
  registrationSchema,
  verdictSchema,
  WITNESS_PATH,
  type WitnessCall,
  type WitnessVerdict,
  witnessCallSchema,
  witnessSchema,
} from '../core/schema.ts';

export type PairOperation = 'switch' | 'unpair' | 'discard';

/** Each method rejects with a CodedError. */
export interface OwnPair {
  read(): Promise<PairResponse>;
  /** Checks the order without changing anything, and resolves to what carries it out. */
  prepare(order: PairOrder): Promise<() => Promise<void>>;
  invite(): Promise<string>;
  begin(operation: PairOperation): Promise<void>;
}

export interface WitnessService {
  /** Resolves to the id of the witness. */
  register(peer: ChildPeer, secretHash: string): Promise<string>;
  decide(call: WitnessCall): Promise<WitnessVerdict>;
}

const tags = ['nodes'];
const errors = ['conflict', 'unavailable'] as const;
/** A second box gets the site's keys and data, and can run programs on the first as root. */
const asRoot = { permission: 'nodes.shell', errors } as const;
const accepted = { 200: z.strictObject({}) };

export function createPairApi(witness: WitnessService, load: () => Promise<OwnPair>): ApiFeature {
  return {
    addRoutes(api, { admission }) {
      addSiteRoutes(api, load);
      addOperations(api, load);
      addWitnessRoutes(api, witness, admission);
    },
  };
}

function audit({ backend }: FastifyRequest, action: string, details: object = {}): Promise<void> {
  const texts = Object.entries(details).map(([key, value]) => [key, String(value)]);
  return backend.recordAction({ action, subject: 'pair', details: Object.fromEntries(texts) });
}

function addSiteRoutes(api: Api, load: () => Promise<OwnPair>): void {
  api.get(
    '/v1/pair',
    {
      schema: {
        operationId: 'getPair',
        summary: "Returns the current state of this site's pair",
        tags,
        response: { 200: pairResponseSchema },
      },
      config: { permission: 'nodes.read', errors: ['unavailable'] },
    },
    async () => (await load()).read(),
  );
  api.put(
    '/v1/pair',
    {
      schema: {
        operationId: 'pairSite',
        summary:
          "Stops this site once to move its data into a mirror, or changes a pair's `offline`",
        description: 'Returns before the site stops. Poll getPair until `operation` is absent.',
        tags,
        querystring: z.strictObject({ dryRun: z.optional(z.stringbool()) }),
        body: pairOrderSchema,
        response: accepted,
      },
      config: { ...asRoot, errors: [...errors, 'cannot_pair'] },
    },
    async (request) => {
      const carryOut = await (await load()).prepare(request.body);
      if (request.query.dryRun) return {};
      await audit(request, 'pair', request.body);
      await carryOut();
      return {};
    },
  );
  api.post(
    '/v1/pair/token',
    {
      schema: {
        operationId: 'createPairToken',
        summary: 'Returns the token with which a box becomes the standby, in place of a dead one',
        tags,
        response: { 200: pairTokenSchema },
      },
      config: asRoot,
    },
    async (request) => {
      const token = await (await load()).invite();
      await audit(request, 'invite');
      return { token };
    },
  );
}

function addOperations(api: Api, load: () => Promise<OwnPair>): void {
  const operations = [
    ['switch', 'POST', '/v1/pair/switch', 'Stops this site, and starts it on the standby'],
    ['discard', 'POST', '/v1/pair/discard', "Overwrites the standby's diverged copy"],
    [
      'unpair',
      'DELETE',
      '/v1/pair',
      'Stops this site once to end its pair, and erases the standby',
    ],
  ] as const;
  for (const [operation, method, url, summary] of operations)
    api.route({
      method,
      url,
      schema: { operationId: `${operation}Pair`, summary, tags, response: accepted },
      config: operation === 'switch' ? { permission: 'nodes.write', errors } : asRoot,
      handler: async (request) => {
        await (await load()).begin(operation);
        await audit(request, operation);
        return {};
      },
    });
}

function addWitnessRoutes(api: Api, witness: WitnessService, admission?: JoinService): void {
  api.post(
    '/v1/pairs/:name/takeover',
    {
      schema: {
        operationId: 'forceTakeover',
        summary: 'Lets the box of a pair that is waiting for a person take over, accepting a loss',
        tags,
        params: nameParamsSchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'nodes.write', errors: ['not_found'] },
    },
    (request) => submit(request, { type: 'forceTakeover', site: request.params.name }),
  );
  api.post(
    WITNESS_PATH,
    {
      schema: {
        operationId: 'askWitness',
        summary: 'Tells a box of a pair, which sends its secret, whether it may continue alone',
        tags: ['joining'],
        body: witnessCallSchema,
        response: { 200: verdictSchema },
      },
      config: { access: 'unauthenticated', errors: ['rate_limited'] },
    },
    async ({ body }) => ({ verdict: await witness.decide(body) }),
  );
  if (!admission) return;
  api.put(
    REGISTER_PATH,
    {
      onRequest: async (request) => void authenticatedPeer(request, admission),
      schema: {
        operationId: 'registerPair',
        summary: 'Makes this orchestrator the witness of the pair at a site',
        tags: ['joining'],
        body: registrationSchema,
        response: { 200: witnessSchema },
      },
      config: { access: 'certificate', errors: ['certificate_refused', 'not_a_member'] },
    },
    async (request) => {
      const peer = authenticatedPeer(request, admission);
      return { witness: await witness.register(peer, request.body.secretHash) };
    },
  );
}
