/** The routes with which machines enrol, and operators approve them. */
import { type Api, submit } from '../../../api/context.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { outcomeSchema } from '../../../api/schemas.ts';
import {
  type Approval,
  approveBodySchema,
  type EnrolRequest,
  enrolRequestSchema,
  enrolResponseSchema,
  machineParamsSchema,
  type Referral,
  referralSchema,
  type WaitingListView,
  waitingListSchema,
} from '../core/schema.ts';

const tags = ['joining'];

interface EnrolmentService {
  /** Resolves to null while the machine has to wait. Rejects with a CodedError. */
  enrol(request: EnrolRequest, address: string): Promise<Approval | null>;
  list(): WaitingListView;
  /** The enrolment token of a machine that is on the list. */
  tokenOf(machine: string): string | undefined;
  /** How a machine reaches and recognises this orchestrator. */
  self(): Referral['parent'];
}

export function createEnrolmentApi(service: EnrolmentService): ApiFeature {
  return {
    addRoutes(api, { addressOf }) {
      api.post(
        '/v1/enrol',
        {
          schema: {
            operationId: 'enrol',
            summary: 'Lists a machine with an enrolment token as waiting, or returns its approval',
            tags,
            body: enrolRequestSchema,
            response: { 200: enrolResponseSchema },
          },
          config: {
            access: 'unauthenticated',
            errors: [
              'token_malformed',
              'token_unknown',
              'token_expired',
              'token_used_up',
              'wrong_role',
            ],
          },
        },
        async ({ body, raw }) => ({ approval: await service.enrol(body, addressOf?.(raw) ?? '') }),
      );
      operatorRoutes(api, service);
    },
  };
}

function operatorRoutes(api: Api, service: EnrolmentService): void {
  api.get(
    '/v1/enrolments',
    {
      schema: {
        operationId: 'listEnrolments',
        summary: 'Lists the machines that are waiting for approval',
        tags,
        response: { 200: waitingListSchema },
      },
      // The list reveals the serial numbers that Sites may be about to declare.
      config: { permission: 'nodes.write' },
    },
    ({ backend }) => {
      backend.require('nodes.write');
      return service.list();
    },
  );
  api.put(
    '/v1/enrolments/:id/approval',
    {
      schema: {
        operationId: 'approveMachine',
        summary: 'Lets a machine join this orchestrator with a name and a role',
        description:
          'If the machine waits at another orchestrator, send the response there as a referral. A machine that is listed with a `member` needs that name, and keeps its role.',
        tags,
        params: machineParamsSchema,
        body: approveBodySchema,
        response: { 200: referralSchema },
      },
      config: {
        permission: 'nodes.write',
        errors: ['conflict', 'limit_reached', 'name_reserved', 'name_taken'],
      },
    },
    async (request): Promise<Referral> => {
      const { name, role } = request.body;
      const [machine, tokenId] = [request.params.id, service.tokenOf(request.params.id)];
      await submit(request, { type: 'approveMachine', machine, name, role, tokenId });
      return { name, kind: role === 'cluster' ? role : 'node', parent: service.self() };
    },
  );
  api.put(
    '/v1/enrolments/:id/referral',
    {
      schema: {
        operationId: 'referMachine',
        summary: 'Sends a waiting machine to the site or region that has approved it',
        tags,
        params: machineParamsSchema,
        body: referralSchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'nodes.write', errors: ['conflict'] },
    },
    (request) => {
      const [machine, tokenId] = [request.params.id, service.tokenOf(request.params.id)];
      return submit(request, { type: 'referMachine', machine, referral: request.body, tokenId });
    },
  );
}
