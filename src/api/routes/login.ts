/** The route that gives `tendril login` the provider's settings before the user has a token. */
import { type OidcClient, oidcClientSchema } from '../../core/model/oidc.ts';
import type { Api } from '../context.ts';

export function loginRoute(api: Api, { clientId, issuer }: OidcClient): void {
  api.get(
    '/v1/login',
    {
      schema: {
        operationId: 'getLogin',
        summary: 'Returns the OpenID Connect provider that users sign in with',
        tags: ['system'],
        response: { 200: oidcClientSchema },
      },
      config: { access: 'unauthenticated' },
    },
    () => ({ issuer, clientId }),
  );
}
