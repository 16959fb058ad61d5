/**
 * The HTTP API of an orchestrator. It opens no port of its own. Requests arrive from the TLS port,
 * and from the parent over connections that this orchestrator has opened, because it may be behind
 * NAT.
 *
 *   onRequest   authentication and authorisation (access/)
 *   preParsing  size and time limits for the body (request-body.ts)
 *   validation  zod schemas (compilers.ts)
 *   handler     one file for each topic, in routes/
 *   onError     one format for all errors (errors.ts)
 */

import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import type { Duplex } from 'node:stream';
import fastify, {
  type FastifyReply,
  type FastifyRequest,
  type InjectOptions,
  type LightMyRequestResponse,
} from 'fastify';
import type { ZodTypeProvider } from 'fastify-type-provider-zod';
import { FairQueue } from '../async/fair-queue.ts';
import { ACCEPT_HEADER } from '../changes/core/change.ts';
import { ANONYMOUS, type Principal } from '../core/access/principal.ts';
import { limits as defaultLimits } from '../core/base/limits/limits.ts';
import { CodedError } from '../core/model/errors.ts';
import { TUNNEL_PATH } from '../core/model/messages/connections.ts';
import { REPLICAS_HEADER } from '../core/model/messages/leadership.ts';
import { volumeRoutes } from '../data/api/routes.ts';
import { asRequest, onBodylessUpgrade } from '../io/web-socket-proxy.ts';
import { applicationRoutes } from '../services/applications/api/routes.ts';
import { nodeConnectionRoutes } from '../services/connections/api/node-connections.ts';
import { prometheusRoutes } from '../services/connections/api/prometheus.ts';
import { decisionRoutes } from '../services/scheduling/api/decisions.ts';
import { rebalanceRoute } from '../services/scheduling/api/rebalance.ts';
import { directoryRoutes, resolveRoute } from '../services/self-organising/api/directories.ts';
import {
  assertAccessIsNamed,
  authenticateUser,
  checkRoute,
  isBeforeToken,
  MEMBER,
  refuseLostRights,
} from './access/authentication.ts';
import { ACTIONS_HEADER } from './access/forwarded-actions.ts';
import { principalFromParent } from './access/forwarding.ts';
import { UserBackend } from './access/user-backend.ts';
import type { Backend } from './backend.ts';
import { acceptNewFieldsOfMembers, schemaController } from './compilers.ts';
import type { Api, ApiComponents, ApiLimits, RouteContext } from './context.ts';
import { errorBody, knownError, statusOf } from './errors.ts';
import { InternalRequests, type RequestAsUser } from './internal-requests.ts';
import { addLargeBodyTurns } from './large-bodies.ts';
import { addRateLimits } from './rate-limits.ts';
import { hasUnreadBody, limitBody, parseJson, refuseUnread } from './request-body.ts';
import { applyRoutes } from './routes/apply.ts';
import { auditRoutes } from './routes/audit.ts';
import { childRoutes } from './routes/children.ts';
import { clusterApiRoutes } from './routes/cluster-api.ts';
import { customResourceRoutes } from './routes/custom-resources.ts';
import { instanceRoutes } from './routes/instances.ts';
import { joiningRoutes } from './routes/joining.ts';
import { loginRoute } from './routes/login.ts';
import { logSearchRoute } from './routes/logs.ts';
import { readingRoutes } from './routes/readings.ts';
import { replicaRoutes } from './routes/replicas.ts';
import { resourceRoutes } from './routes/resources.ts';
import { serviceRoutes } from './routes/services.ts';
import { settingRoutes } from './routes/settings.ts';
import { systemRoutes } from './routes/system.ts';
import { tokenRoutes } from './routes/tokens.ts';
import { watchRoutes } from './routes/watching.ts';
import { whoamiRoute } from './routes/whoami.ts';
import { senderHeader, senderOf } from './sender.ts';
import { OpenStreams } from './streams.ts';
import { beginTrace, continueTraceAt } from './tracing.ts';

export interface ApiServer {
  /** The request handler that the TLS port calls. */
  readonly handler: RequestListener;
  /**
   * Serves HTTP on an existing connection to the parent, which is trusted to identify its users.
   */
  serveConnection(connection: Duplex, options: { readonly trustedAs: 'parent' }): void;
  /** Whether the request came over a connection to the parent. */
  isTrusted(request: IncomingMessage): boolean;
  /** Whether a user may upgrade a connection at this path. `handler` then gets the request. */
  acceptsUpgrade(path: string): boolean;
  /** Handles a request in memory, without a network. Used by tests. */
  inject(options: InjectOptions): Promise<LightMyRequestResponse>;
  readonly requestAs: RequestAsUser;
  /** All routes, such as `GET /v1/services/:name`. */
  readonly routes: readonly string[];
  /** The number of open streams. */
  openStreams(): number;
  /** Closes all streams, and the connections passed to `serveConnection`. */
  close(): Promise<void>;
}

export async function createApi(
  components: ApiComponents,
  overrides: Partial<ApiLimits> = {},
): Promise<ApiServer> {
  const limits: ApiLimits = { ...defaultLimits, ...overrides };
  const { backend, ...others } = components;
  const trusted = new WeakSet<object>();
  const senders = sendersOf(backend, trusted);
  const context: RouteContext = {
    ...others,
    limits,
    streams: new OpenStreams({ clock: components.clock, identify: senders.identify }, limits),
    listTurns: new FairQueue({ schedule: setImmediate }),
  };
  const served = new Set<Duplex>();
  let handler: RequestListener = () => {};

  const app = fastify({
    serverFactory: (listener) => {
      handler = listener;
      // This server does not listen. It gets its connections from serveConnection.
      return createServer({ requestTimeout: 0, headersTimeout: 0 }, context.gate ?? listener);
    },
    bodyLimit: limits.requestBodyBytes,
    exposeHeadRoutes: false,
    schemaController,
    return503OnClosing: false,
    // A node's URL-encoded name can span several cluster levels, so parameters may be long.
    routerOptions: { maxParamLength: 1024 },
    frameworkErrors: (error, request, reply) => respondWithError(context, error, request, reply),
  }).withTypeProvider<ZodTypeProvider>();

  const routes: string[] = [];
  app.addHook('onRoute', ({ method, url }) => void routes.push(`${method} ${url}`));
  addBodyParser(app);
  addHooks(app, context, senders);
  addRateLimits(app, components);
  app.setErrorHandler((error, request, reply) => respondWithError(context, error, request, reply));
  app.setNotFoundHandler(refuseUnknownRoute);

  addRoutes(app, context);
  addUpgrades(app, context, handler);
  await app.register((scope, _options, done) => {
    clusterApiRoutes(scope, context);
    done();
  });
  await app.ready();

  return {
    handler,
    routes,
    serveConnection(connection) {
      trusted.add(connection);
      served.add(connection);
      connection.once('close', () => served.delete(connection));
      connection.on('error', () => connection.destroy());
      app.server.emit('connection', connection);
    },
    isTrusted: senders.isTrusted,
    acceptsUpgrade: (path) => acceptsUpgrade(context, path),
    inject: (options) => app.inject(options),
    requestAs: (user, request) => senders.internal.send(app, user, request),
    openStreams: () => context.streams.count,
    async close() {
      context.streams.closeAll();
      for (const connection of served) connection.destroy();
      await app.close();
    },
  };
}

function addUpgrades(app: Api, context: RouteContext, handler: RequestListener): void {
  onBodylessUpgrade(app.server, (request, socket, head) => {
    const { url = '' } = request;
    if (url === TUNNEL_PATH && context.serveTunnel) context.serveTunnel(socket, head);
    else if (acceptsUpgrade(context, url))
      asRequest(context.gate ?? handler)(request, socket, head);
    else socket.destroy();
  });
}

function acceptsUpgrade({ features }: RouteContext, path: string): boolean {
  return features.some(({ upgradePath }) => upgradePath?.test(path));
}

function refuseUnknownRoute(request: FastifyRequest): never {
  const path = request.url.split('?', 1)[0] ?? '';
  throw new CodedError('not_found', `there is no route ${request.method} ${path.slice(0, 200)}`, [
    { field: '', message: 'the routes and their methods are listed at /openapi.json' },
  ]);
}

function addRoutes(routes: Api, context: RouteContext): void {
  let document: Promise<object> | undefined;
  const openApiDocument = () => {
    // Loaded on demand: it needs large modules, and few clients request it.
    document ??= import('./openapi.ts').then(({ makeOpenApiDocument }) =>
      makeOpenApiDocument((described) => addRoutes(described, context)),
    );
    return document;
  };
  systemRoutes(routes, openApiDocument);
  prometheusRoutes(routes, context);
  if (context.oidc) loginRoute(routes, context.oidc);
  resourceRoutes(routes, context);
  customResourceRoutes(routes, context);
  serviceRoutes(routes);
  applicationRoutes(routes);
  resolveRoute(routes);
  applyRoutes(routes);
  settingRoutes(routes);
  instanceRoutes(routes, context);
  logSearchRoute(routes, context);
  rebalanceRoute(routes);
  readingRoutes(routes);
  childRoutes(routes, context);
  nodeConnectionRoutes(routes, context);
  tokenRoutes(routes, context);
  whoamiRoute(routes);
  volumeRoutes(routes);
  watchRoutes(routes, context);
  decisionRoutes(routes);
  auditRoutes(routes, context);
  if (context.replicas) {
    replicaRoutes(routes, context.replicas);
    directoryRoutes(routes, context.replicas);
  }
  if (context.admission) joiningRoutes(routes, context, context.admission);
  for (const feature of context.features) feature.addRoutes(routes, context);
}

function addBodyParser(app: Api): void {
  const unverifiedBodies = new FairQueue({ schedule: setImmediate });
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('application/json', { parseAs: 'string' }, (request, body, done) => {
    const parse = () => {
      try {
        done(null, parseJson(String(body)));
      } catch (error) {
        done(error as Error);
      }
    };
    if (isBeforeToken(request.routeOptions.config)) void unverifiedBodies.run(parse, request.ip);
    else parse();
  });
}

interface Senders {
  readonly backend: Backend;
  readonly internal: InternalRequests;
  readonly isTrusted: (request: IncomingMessage) => boolean;
  /**
   * Returns the sender of a request, or throws a CodedError. Pass the client's `address` to record
   * the request as a use of its token.
   */
  readonly identify: (request: FastifyRequest, address?: string) => Principal;
}

function sendersOf(backend: Backend, trusted: WeakSet<object>): Senders {
  const isTrusted = (request: IncomingMessage) => trusted.has(request.socket);
  const internal = new InternalRequests();
  const identify: Senders['identify'] = ({ headers, raw }, address) => {
    if (isTrusted(raw)) return principalFromParent(backend, headers);
    const identity = internal.identityOf(headers.authorization);
    return identity
      ? backend.principalOf(identity)
      : authenticateUser(backend, headers.authorization, address);
  };
  return { backend, internal, isTrusted, identify };
}

function addHooks(
  app: Api,
  context: RouteContext,
  { backend, identify, isTrusted }: Senders,
): void {
  const { limits } = context;
  app.addHook('onRoute', assertAccessIsNamed);
  app.addHook('onRoute', acceptNewFieldsOfMembers);
  app.decorateRequest('principal');
  app.decorateRequest('backend');
  app.decorateRequest('trace');
  const components = { backend, features: context.features };
  app.addHook('onRequest', async (request, reply) => {
    const { config } = request.routeOptions;
    const isUser = !isBeforeToken(config);
    request.principal = isUser ? identify(request, context.addressOf?.(request.raw)) : ANONYMOUS;
    const tellParent = () => {
      if (isTrusted(request.raw) && !reply.raw.headersSent)
        reply.raw.setHeader(ACTIONS_HEADER, request.backend.actionsHeader);
    };
    request.backend = new UserBackend(components, {
      principal: config.access === 'certificate' ? MEMBER : request.principal,
      sender: () => senderOf(context, request),
      accepted: () =>
        String(request.headers[ACCEPT_HEADER] ?? '')
          .split(',')
          .map((one) => one.trim()),
      senderHeader: () => senderHeader(context, request),
      traceHeader: (child) => continueTraceAt(request.trace, child),
      actionsChanged: tellParent,
    });
    tellParent();
    if (!isUser) return;
    request.trace = beginTrace(context, request, reply, isTrusted(request.raw));
    checkRoute(request.principal, config);
    const replicas = isTrusted(request.raw) ? [] : (context.replicaUrls?.() ?? []);
    if (replicas.length > 0) reply.header(REPLICAS_HEADER, replicas.join(' '));
  });
  addLargeBodyTurns(app, context.expectWork);
  const unauthenticatedLimits = { ...limits, requestBodyBytes: limits.unauthenticatedBodyBytes };
  app.addHook('preParsing', async (request, _reply, payload) => {
    const { config } = request.routeOptions;
    const isUnauthenticated =
      isBeforeToken(config) && !config.checksSenderFirst && !config.discardsBody;
    return limitBody(
      request,
      payload,
      isUnauthenticated ? unauthenticatedLimits : limits,
      context.clock,
      () => (isBeforeToken(config) ? null : refuseLostRights(request, identify)),
    );
  });
}

function respondWithError(
  context: RouteContext,
  error: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
): void {
  let known = knownError(error);
  if (known === null) {
    context.defect(error, `${request.method} ${request.routeOptions.url ?? 'unknown route'}`);
    known = new CodedError('internal');
  }
  if (request.trace) request.trace.error = known.code;
  if (reply.raw.headersSent) {
    reply.hijack();
    reply.raw.destroy();
  } else if (hasUnreadBody(request, context.limits)) {
    refuseUnread(request, reply, known, context.limits.lingerMs, context.clock);
  } else {
    void reply
      .code(statusOf(known))
      .serializer(JSON.stringify)
      .type('application/json; charset=utf-8')
      .send(errorBody(known));
  }
}
