/**
 * Objects for the programs of a node, as HTTP over their sockets (ADR 0034):
 *
 *   GET /objects?pattern=PATTERN   lists them
 *   GET, PUT, DELETE /objects/KEY  reads, sets and deletes one
 *   PUT /objects/KEY?ttl=1h        sets one with a time to live
 *
 * The tag of an object (ETag) names its version. So a program can set it only if nothing else has
 * changed it (If-Match), and read it only if something has (If-None-Match).
 */

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { must } from '../../../core/base/assert.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  type ObjectView,
  objectKeySchema,
  objectViewSchema,
  ttlSchema,
} from '../../../core/model/object.ts';
import { blobOf } from '../../../core/model/spec/artifact.ts';
import { validate } from '../../../core/model/validation.ts';
import { logDefect } from '../../../drivers/log-defect.ts';
import { sendBytes, sendError } from '../../../io/http-responses.ts';
import { serveWithPipelineLimit } from '../../../io/internals/pipeline-limit.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { RequestParent } from '../../../server/membership.ts';
import type { SocketRoutes } from '../../../server/worker/node-feature.ts';
import { withUpload } from './blob-store/upload.ts';
import type { ObjectCopies } from './object-copies.ts';
import type { ObjectContents, ObjectProgram } from './object-sockets.ts';

export interface ObjectServerComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly contents: ObjectContents;
  readonly copies: ObjectCopies;
  readonly request: RequestParent;
  readonly routes?: readonly SocketRoutes[] | undefined;
}

interface RequestedObject {
  /** The object's URL path at the orchestrator. */
  readonly path: string;
  /** The name of its copy on this node. */
  readonly copy: string;
  readonly query: string;
}

/** The timeout is long, because the orchestrator fetches the contents before it responds. */
const SET_TIMEOUT_MS = 600_000;
const BYTES_TYPE = 'application/octet-stream';
const TAG = /^"(\d+)-[0-9a-f]+"$/;

export class ObjectServer {
  readonly #components: ObjectServerComponents;
  readonly #uploads: string;
  /** The instance or task at the other end of a connection. */
  readonly #programs = new WeakMap<object, ObjectProgram>();
  readonly #server = createServer({ requestTimeout: 0 });

  /** `uploads` is a folder for the data that programs send. */
  constructor(components: ObjectServerComponents, uploads: string) {
    this.#components = components;
    this.#uploads = uploads;
    // Each request causes one to the orchestrator, and thousands would cut the node off from it.
    serveWithPipelineLimit(this.#server, (request, response) => {
      this.#answer(request, response).catch((error: unknown) => {
        if (!(error instanceof CodedError) && !response.destroyed)
          logDefect(components.logger, error, 'a request for an object');
        sendError(response, error);
      });
    });
  }

  serve(program: ObjectProgram, connection: Duplex): void {
    this.#programs.set(connection, program);
    connection.on('error', () => connection.destroy());
    this.#server.emit('connection', connection);
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const program = must(this.#programs.get(request.socket), 'a program');
    if (this.#components.routes?.some((one) => one.respond(program.id, request, response))) return;
    const { key, query } = parseTarget(request.url ?? '');
    const path = `/v1/children/instances/${program.id}/objects`;
    if (key === null && request.method === 'GET')
      sendJson(response, await this.#components.request('GET', `${path}${query}`));
    else if (key === null)
      throw new CodedError('not_found', `/objects does not support ${request.method}; use GET`);
    else {
      const target = {
        path: `${path}/${encodeURIComponent(key)}`,
        copy: `${program.access} ${key}`,
        query,
      };
      await this.#answerFor(target, request, response);
    }
  }

  async #answerFor(
    target: RequestedObject,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    switch (request.method) {
      case 'GET':
      case 'HEAD':
        await this.#read(target, request, response);
        return;
      case 'PUT':
        await this.#set(target, request, response);
        return;
      case 'DELETE': {
        const outcome = await this.#components.request('DELETE', target.path);
        await this.#components.copies.forget(target.copy);
        sendJson(response, outcome);
        return;
      }
      default:
        throw new CodedError(
          'not_found',
          `objects do not support ${request.method}; use GET, HEAD, PUT or DELETE`,
        );
    }
  }

  async #read(
    { copy, path }: RequestedObject,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const { clock, contents, copies, request: ask } = this.#components;
    const object = await copies.read(copy, async () =>
      tolerant(objectViewSchema).parse(await ask('GET', `${path}?expires=true`)),
    );
    response.setHeader('etag', tagOf(object));
    if (object.readAtMs !== undefined)
      response.setHeader('age', Math.max(0, Math.round((clock.nowMs() - object.readAtMs) / 1_000)));
    if (object.expiresInMs !== undefined)
      response.setHeader('expires', new Date(clock.nowMs() + object.expiresInMs).toUTCString());
    if (request.headers['if-none-match'] === tagOf(object)) {
      response.writeHead(304).end();
      return;
    }
    const isHead = request.method === 'HEAD';
    const bytes = isHead ? null : await contents.fetch(blobOf(object)).catch(throwAsUnavailable);
    response.setHeader('content-length', object.bytes);
    if (bytes === null) response.end();
    else await sendBytes(response, BYTES_TYPE, bytes);
  }

  async #set(
    { copy, path, query }: RequestedObject,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const { contents, copies, request: ask } = this.#components;
    const ifVersion = expectedVersion(request);
    const ttl = parseTtl(query);
    const answer = await withUpload(this.#uploads, request, async (read) => {
      const file = await contents.keep(read);
      return ask('PUT', path, { ...file, ifVersion, ttl }, SET_TIMEOUT_MS);
    });
    const object = tolerant(objectViewSchema).parse(answer);
    await copies.save(copy, object);
    response.setHeader('etag', tagOf(object));
    sendJson(response, object);
  }
}

/** An object whose contents cannot be fetched now must not look deleted to the program. */
function throwAsUnavailable(error: unknown): never {
  if (!(error instanceof CodedError) || error.code === 'disk_full') throw error;
  throw new CodedError('unavailable', `the object cannot be fetched: ${error.message}`, [], error);
}

/**
 * Splits a request target into the object key and the query. `key` is null for a request that lists
 * objects.
 */
function parseTarget(target: string): { readonly key: string | null; readonly query: string } {
  const [, path = '', query = ''] = /^([^?]*)(\?.*)?$/.exec(target) ?? [];
  if (path === '/objects') return { key: null, query };
  const [, text] = /^\/objects\/(.+)$/.exec(path) ?? [];
  const key = validate(objectKeySchema, text?.replaceAll(/%2F/gi, '/'));
  if (text === undefined)
    throw new CodedError('not_found', `there is no route ${path}; objects are at /objects/KEY`);
  if (!key.ok)
    throw new CodedError('invalid_request', `invalid object key: ${key.error[0]?.message}`);
  return { key: key.value, query };
}

function parseTtl(query: string): number | undefined {
  const text = new URLSearchParams(query).get('ttl');
  if (text === null) return undefined;
  const ttl = validate(ttlSchema, text);
  if (!ttl.ok) throw new CodedError('invalid_request', `invalid ttl: ${ttl.error[0]?.message}`);
  return ttl.value;
}

/**
 * Builds an object's ETag. It includes the content hash as well as the version, because a cluster
 * and its parent can use the same version numbers.
 */
function tagOf({ sha256, version }: ObjectView): string {
  return `"${version}-${sha256.slice(0, 8)}"`;
}

/**
 * Returns the version that the request's conditional headers require. Undefined means any version,
 * and 0 means that the object must not exist.
 */
function expectedVersion({ headers }: IncomingMessage): number | undefined {
  if (headers['if-none-match'] === '*') return 0;
  const tag = headers['if-match'];
  if (tag === undefined) return undefined;
  const version = TAG.exec(tag)?.[1];
  if (version === undefined)
    throw new CodedError('invalid_request', `If-Match: ${tag} is not the ETag of an object`);
  return Number(version);
}

function sendJson(response: ServerResponse, answer: unknown): void {
  response.writeHead(200, { 'content-type': 'application/json' });
  response.end(JSON.stringify(answer));
}
