/** The routes of automatic certificates. */
import * as z from 'zod/mini';
import { submit } from '../../../api/context.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { emptySchema, list } from '../../../api/schemas.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import { boundedString } from '../../../core/base/length-checks.ts';
import { type CertificateView, certificateViewSchema, renewBodySchema } from '../core/schema.ts';

const tags = ['certificates'];
const hostParamsSchema = z.object({ host: boundedString(253).check(z.regex(/^[a-z0-9.-]+$/)) });

/** `views` returns the certificates of all namespaces. */
export function createCertificateApi(views: () => readonly CertificateView[]): ApiFeature {
  return {
    addRoutes(api) {
      api.get(
        '/v1/certificates',
        {
          schema: {
            operationId: 'listCertificates',
            summary: 'Lists the hosts with tls: auto, and their certificates',
            tags,
            response: { 200: list(certificateViewSchema) },
          },
          config: { permission: 'services.read' },
        },
        ({ backend }) => ({
          items: views().filter(({ service }) =>
            backend.may('services.read', scopeOfName(service)),
          ),
        }),
      );
      api.post(
        '/v1/certificates/:host/renew',
        {
          schema: {
            operationId: 'renewCertificate',
            summary: 'Orders a certificate with a new key now',
            description: 'Responds before the CA has issued the certificate.',
            tags,
            params: hostParamsSchema,
            body: renewBodySchema,
            response: { 200: emptySchema },
          },
          config: { permission: 'system.write', errors: ['not_found', 'conflict'] },
        },
        async (request) => {
          const { body, params } = request;
          await submit(request, { type: 'renewCertificate', ...params, revoke: !!body.revoke });
          return {};
        },
      );
    },
  };
}
