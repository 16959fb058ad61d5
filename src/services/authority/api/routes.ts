/** The routes of a rotation. */
import { type Api, type JoinService, submit } from '../../../api/context.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { authenticatedPeer } from '../../../api/membership.ts';
import { outcomeSchema } from '../../../api/schemas.ts';
import type { ChildPeer } from '../../../core/model/messages/membership.ts';
import { CONFIRM_KEY_PATH, type Confirmation, confirmationSchema } from '../core/message-fields.ts';
import {
  type AuthorityView,
  approvedNamesSchema,
  authorityViewSchema,
  rotationOrderSchema,
} from '../core/schema.ts';

const tags = ['joining'];

interface AuthorityComponents {
  view(): AuthorityView;
  /** Records the key of the connection's certificate. Rejects with a CodedError. */
  confirm(peer: ChildPeer, socket: unknown): Promise<Confirmation>;
}

export function createAuthorityApi(components: AuthorityComponents): ApiFeature {
  return {
    addRoutes(api, { admission }) {
      addUserRoutes(api, components);
      if (admission) addMemberRoute(api, components, admission);
    },
  };
}

function addUserRoutes(api: Api, { view }: AuthorityComponents): void {
  api.get(
    '/v1/authority',
    {
      schema: {
        operationId: 'getAuthority',
        summary: 'Returns the generation of the CA, and the members that still have an older key',
        tags,
        response: { 200: authorityViewSchema },
      },
      config: { permission: 'nodes.read' },
    },
    () => view(),
  );

  api.post(
    '/v1/authority/rotate',
    {
      schema: {
        operationId: 'rotateAuthority',
        summary: 'Replaces the CA, the key that seals secrets, and the keys of all members',
        description:
          'Needs every permission. Without `now`, responds after a backup has left the machine.',
        tags,
        body: rotationOrderSchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'system.write', errors: ['conflict', 'limit_reached'] },
    },
    (request) => submit(request, { type: 'rotateAuthority', ...request.body }),
  );

  api.post(
    '/v1/authority/approve',
    {
      schema: {
        operationId: 'approveMembers',
        summary: 'Admits members that were offline when the old CA was distrusted',
        tags,
        body: approvedNamesSchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'system.write', errors: ['not_found'] },
    },
    (request) => submit(request, { type: 'approveMembers', ...request.body }),
  );
}

function addMemberRoute(api: Api, { confirm }: AuthorityComponents, admission: JoinService): void {
  api.post(
    CONFIRM_KEY_PATH,
    {
      onRequest: async (request) => void authenticatedPeer(request, admission),
      schema: {
        operationId: 'confirmKey',
        summary: "Replaces a member's key with the key of the certificate that it presents",
        tags,
        response: { 200: confirmationSchema },
      },
      config: { access: 'certificate', errors: ['certificate_refused', 'not_a_member'] },
    },
    (request) => confirm(authenticatedPeer(request, admission), request.raw.socket),
  );
}
