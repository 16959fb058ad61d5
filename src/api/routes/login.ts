/** What `tendril login` has to know before its user has a token. */
import { CodedError } from '../../core/model/errors.ts';
import { oidcClientSchema } from '../../core/model/oidc.ts';
import type { Api, RouteContext } from '../context.ts';

export function loginRoute(api: Api, { oidc }: RouteContext): void {
  api.get(
    '/v1/login',
    {
      schema: {
        operationId: 'getLogin',
        summary: 'Returns the OpenID Connect provider at which users sign in',
        tags: ['system'],
        response: { 200: oidcClientSchema },
      },
      config: { access: 'stranger', errors: ['not_found'] },
    },
    () => {
      if (oidc) return { issuer: oidc.issuer, clientId: oidc.clientId };
      throw new CodedError('not_found', 'an identity provider');
    },
  );
}
