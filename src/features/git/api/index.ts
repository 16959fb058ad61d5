/** The routes of Git sources, in addition to the routes that every resource has. */
import { Readable } from 'node:stream';
import type { Api } from '../../../api/context.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { emptySchema, nameParamsSchema } from '../../../api/schemas.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { bindToToken } from '../core/authority.ts';
import { gitSourceKind } from '../core/kind.ts';
import type { GitSource } from '../core/state.ts';
import {
  publicKeyResponseSchema,
  SYNC_WAIT_MS,
  type SyncOptions,
  syncBodySchema,
  syncResponseSchema,
} from './schemas.ts';
import { verifyWebhook } from './verify-webhook.ts';

interface GitApiComponents {
  findSource(name: string): GitSource | undefined;
  webhookTokenOf(source: GitSource): string | undefined;
  loadScheduler(): Promise<{
    pollSoon(source: GitSource): void;
    syncNow(source: GitSource, options: SyncOptions, waitMs: number): Promise<boolean>;
  }>;
  publicKey(): string;
}

const tags = [gitSourceKind.plural];

export function createGitApi(components: GitApiComponents): ApiFeature {
  return {
    completeRequest: bindToToken,
    addRoutes(api) {
      syncRoute(api, components);
      void api.register((scope: Api, _options, done) => {
        webhookRoute(scope, components);
        done();
      });
      api.get(
        '/v1/encryption-key',
        {
          schema: {
            operationId: 'getEncryptionKey',
            summary: 'Returns the public key for the encrypted values of secrets',
            tags: ['secrets'],
            response: { 200: publicKeyResponseSchema },
          },
          config: { permission: 'services.read' },
        },
        () => ({ publicKey: components.publicKey() }),
      );
    },
  };
}

function syncRoute(api: Api, components: GitApiComponents): void {
  api.post(
    '/v1/gitsources/:name/sync',
    {
      schema: {
        operationId: 'syncGitSource',
        summary: 'Polls the repository now, and waits for the sync',
        description:
          'With `force`, a commit is applied even if it is unchanged or was rolled back. A force-pushed commit needs its hash in `accept`.',
        tags,
        params: nameParamsSchema,
        body: syncBodySchema,
        response: { 200: syncResponseSchema },
      },
      config: { permission: 'services.write', errors: ['not_found', 'conflict'] },
    },
    async ({ backend, body, params: { name } }) => {
      backend.require('services.write', scopeOfName(name));
      const source = components.findSource(name);
      if (!source) throw new CodedError('not_found', `gitsource ${name}`);
      if (source.spec.suspend)
        throw new CodedError(
          'conflict',
          `gitsource ${name} is suspended; apply it without spec.suspend`,
        );
      // These options decide what runs with the user's rights (git/no-borrowed-rights).
      if (body.force || body.accept)
        backend.checkRequest(gitSourceKind.applyRequest({ ...source, labels: {} }));
      const scheduler = await components.loadScheduler();
      return { isFinished: await scheduler.syncNow(source, body, SYNC_WAIT_MS) };
    },
  );
}

function webhookRoute(api: Api, components: GitApiComponents): void {
  api.removeAllContentTypeParsers();
  api.addContentTypeParser('*', (_request, body, done) => done(null, body));
  api.post(
    '/v1/gitsources/:name/webhook',
    {
      schema: {
        operationId: 'notifyGitSource',
        summary: 'Receives a push event, and polls the repository soon',
        description:
          'Needs `X-Hub-Signature-256`, `X-Gitea-Signature` or `X-Gitlab-Token`. The contents of the event are ignored.',
        tags,
        params: nameParamsSchema,
        response: { 200: emptySchema },
      },
      config: { access: 'unauthenticated', discardsBody: true, errors: ['forbidden'] },
    },
    async ({ body, headers, params }) => {
      const source = components.findSource(params.name);
      const token = source && components.webhookTokenOf(source)?.trim();
      if (!(await verifyWebhook(headers, body instanceof Readable ? body : [], token)) || !source)
        throw new CodedError(
          'forbidden',
          'no gitsource of this name accepts the signature or token',
        );
      if (!source.spec.suspend) (await components.loadScheduler()).pollSoon(source);
      return {};
    },
  );
}
