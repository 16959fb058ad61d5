/**
 * Backup storage in an S3 bucket, with path-style URLs. It needs no orchestrator. All methods
 * reject with `unreachable`, `backup_store_full` or `backup_store_refused`.
 */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import type { Agent, IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import aws4 from 'aws4';
import { limits } from '../../../../core/base/limits/limits.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { chunksOf } from '../../../../io/api-responses.ts';
import { createAgent, sendRequest } from '../../../../io/http-client.ts';
import { systemCode } from '../../../../io/system-code.ts';
import type { S3Settings } from '../../core/copies/schema.ts';
import type {
  BackupStorage,
  StorageEntry,
  StorageRange,
  VerifiedFile,
} from '../../ports/copies/backup-storage.ts';
import { collect, hashOf } from './files.ts';

const IDLE_TIMEOUT_MS = 60_000;
const EXPLANATION_LENGTH = 300;

interface S3Request {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  /** What follows the bucket in the URL. */
  readonly target: string;
  readonly range?: StorageRange | undefined;
  readonly contents?: Uint8Array | VerifiedFile;
}

export class S3Storage implements BackupStorage {
  readonly #settings: S3Settings;
  readonly #url: URL;
  readonly #prefix: string;
  readonly #agent: Agent;
  readonly #signal: AbortSignal | undefined;

  /** `signal` aborts all requests. */
  constructor(settings: S3Settings, signal?: AbortSignal) {
    this.#settings = settings;
    this.#signal = signal;
    this.#url = new URL(settings.endpoint);
    this.#prefix = settings.prefix.replace(/[^/]$/, '$&/');
    const protocol = this.#url.protocol === 'https:' ? 'https:' : 'http:';
    this.#agent = createAgent(protocol, {
      keepAlive: true,
      keepAliveMsecs: 20_000,
      timeout: 5_000,
    });
  }

  async list(folder: string): Promise<StorageEntry[]> {
    const prefix = this.#prefixOf(folder);
    const entries: StorageEntry[] = [];
    for await (const page of this.#pages({ prefix }))
      for (const object of elementsOf(page, 'Contents'))
        entries.push({
          path: textOf(object, 'Key').slice(prefix.length),
          bytes: Number(textOf(object, 'Size')),
          modifiedAtMs: Date.parse(textOf(object, 'LastModified')),
        });
    return entries.filter(({ path }) => path !== '' && !path.endsWith('/'));
  }

  async folders(folder: string): Promise<string[]> {
    const prefix = this.#prefixOf(folder);
    const names = new Set<string>();
    for await (const page of this.#pages({ prefix, delimiter: '/' }))
      for (const common of elementsOf(page, 'CommonPrefixes'))
        names.add(textOf(common, 'Prefix').slice(prefix.length, -1));
    return [...names];
  }

  read(key: string, range?: StorageRange): Promise<AsyncIterable<Uint8Array> | null> {
    return this.#send({ method: 'GET', target: this.#targetOf(key), range });
  }

  async write(key: string, contents: Uint8Array | VerifiedFile): Promise<void> {
    await readText(await this.#send({ method: 'PUT', target: this.#targetOf(key), contents }));
  }

  async remove(key: string): Promise<void> {
    await readText(await this.#send({ method: 'DELETE', target: this.#targetOf(key) }));
  }

  #prefixOf(folder: string): string {
    return folder === '' ? this.#prefix : `${this.#prefix}${folder}/`;
  }

  #targetOf(key: string): string {
    return `/${(this.#prefix + key).split('/').map(encodeURIComponent).join('/')}`;
  }

  async *#pages(parameters: Record<string, string>): AsyncGenerator<string> {
    const query = new URLSearchParams({ 'list-type': '2', ...parameters });
    for (;;) {
      const page = await readText(await this.#send({ method: 'GET', target: `?${query}` }));
      const isLast = textOf(page, 'IsTruncated') === 'false';
      const token = textOf(page, 'NextContinuationToken');
      const canContinue = token !== '' && token !== query.get('continuation-token');
      if (!page.includes('</ListBucketResult>') || !(isLast || canContinue))
        throw new CodedError('backup_store_refused', `${this.#url.host} sent no valid S3 listing`);
      yield page;
      if (isLast) return;
      query.set('continuation-token', token);
    }
  }

  async #send(request: S3Request, isRetry = false): Promise<AsyncIterable<Uint8Array> | null> {
    const { host } = this.#url;
    let response: IncomingMessage;
    try {
      response = await this.#sendSigned(request);
    } catch (error) {
      // The server may have just closed a pooled connection.
      if (!isRetry && systemCode(error) === 'ECONNRESET') return this.#send(request, true);
      throw new CodedError(
        'unreachable',
        `S3 at ${host} (${systemCode(error) || 'no response'})`,
        [],
        error,
      );
    }
    const { statusCode: status = 0 } = response;
    if (status < 300) return chunksOf(response, host);
    const body = await readText(chunksOf(response, host));
    const code = textOf(body, 'Code').slice(0, 64);
    if (request.method !== 'PUT' && (code === 'NoSuchKey' || status === 416)) return null;
    const problem = `S3 at ${host} responded with ${status} ${this.#explain(body)}`.trim();
    if (status === 507 || /Quota|StorageFull/.test(code))
      throw new CodedError('backup_store_full', problem);
    if (status < 500 && status !== 429) throw new CodedError('backup_store_refused', problem);
    if (isRetry) throw new CodedError('unreachable', problem);
    return this.#send(request, true);
  }

  /** Sites see the explanation, and some servers quote the credentials in it. */
  #explain(body: string): string {
    let text = [textOf(body, 'Code'), textOf(body, 'Message')].filter(Boolean).join(': ');
    for (const key of [this.#settings.secretKey, this.#settings.accessKey].filter(Boolean))
      text = text.replaceAll(key, '[key]');
    return text.replace(/[\s\p{C}]+/gu, ' ').slice(0, EXPLANATION_LENGTH);
  }

  async #sendSigned({ contents, method, range, target }: S3Request): Promise<IncomingMessage> {
    const { accessKey, bucket, region, secretKey } = this.#settings;
    const isFile = contents !== undefined && 'localPath' in contents;
    const unsigned = {
      // The server rejects a body that does not have this hash.
      'X-Amz-Content-Sha256': isFile ? contents.sha256 : hashOf(contents ?? ''),
      ...(contents && { 'Content-Length': isFile ? contents.bytes : contents.length }),
      // A bucket with Object Lock requires a checksum. Only this one works with every server.
      ...(contents && { 'Content-MD5': await md5Of(contents) }),
      ...(range && { Range: `bytes=${range.offset}-${range.offset + range.bytes - 1}` }),
    };
    const signed = aws4.sign(
      {
        service: 's3',
        region,
        method,
        host: this.#url.host,
        path: `/${bucket}${target}`,
        headers: unsigned,
      },
      { accessKeyId: accessKey, secretAccessKey: secretKey },
    );
    const headers = Object.entries(signed.headers ?? {}).map(([name, value]) => [
      name.toLowerCase(),
      value,
    ]);
    const body = isFile ? createReadStream(contents.localPath) : contents;
    try {
      return await sendRequest({
        to: this.#url,
        method,
        path: signed.path ?? undefined,
        headers: Object.fromEntries(headers),
        body,
        agent: this.#agent,
        isExternal: true,
        idleTimeoutMs: IDLE_TIMEOUT_MS,
        signal: this.#signal,
      });
    } finally {
      if (body instanceof Readable) body.destroy();
    }
  }
}

async function md5Of(contents: Uint8Array | VerifiedFile): Promise<string> {
  const hash = createHash('md5');
  const chunks = 'localPath' in contents ? createReadStream(contents.localPath) : [contents];
  for await (const chunk of chunks) hash.update(chunk);
  return hash.digest('base64');
}

async function readText(chunks: AsyncIterable<Uint8Array> | null): Promise<string> {
  return (await collect(chunks, limits.responseBodyBytes)).toString();
}

function elementsOf(xml: string, name: string): string[] {
  return xml
    .split(`<${name}>`)
    .slice(1)
    .map((rest) => rest.split(`</${name}>`, 1).join());
}

const ENTITIES: Readonly<Record<string, string>> = {
  amp: '&',
  apos: "'",
  gt: '>',
  lt: '<',
  quot: '"',
};

function textOf(xml: string, name: string): string {
  const [text = ''] = elementsOf(xml, name);
  return text.replace(/&(#?)(\w+);/g, (all, isNumeric: string, entity: string) =>
    isNumeric ? String.fromCharCode(Number(`0${entity}`)) : (ENTITIES[entity] ?? all),
  );
}
