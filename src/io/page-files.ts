/**
 * Serves the dashboard's files (ADR 0044). They contain no data, so unauthenticated clients may
 * read them. Import this module with `await import()`, because it locates the files relative to its
 * own place in `dist/chunks/`.
 */
import { open } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { extname } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { PAGE_PATH } from '../core/model/views/page.ts';

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.json': 'application/json',
  '.svg': 'image/svg+xml',
};

/** The build writes one file per encoding, next to the uncompressed one. Listed smallest first. */
const ENCODINGS = [
  { name: 'br', suffix: '.br' },
  { name: 'gzip', suffix: '.gz' },
] as const;

const SECURITY_HEADERS = {
  'content-security-policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self' 'unsafe-inline'", // the terminal writes style elements
    "img-src 'self' data:",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ].join('; '),
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
};

/** Resolves to false, without sending anything, if the request is not for a dashboard file. */
export async function servePageFile(
  request: IncomingMessage,
  response: ServerResponse,
): Promise<boolean> {
  const [path, asset] = PAGE_PATH.exec(request.url ?? '') ?? [];
  if (path === undefined || (request.method !== 'GET' && request.method !== 'HEAD')) return false;
  const name = asset ?? 'index.html';
  const type = TYPES[extname(name)];
  if (type === undefined) return false;
  const accepted = (request.headers['accept-encoding'] ?? '').split(',').map((name) => name.trim());
  const encoding = ENCODINGS.find((known) => accepted.includes(known.name));
  const location = new URL(`../web/${name}${encoding?.suffix ?? ''}`, import.meta.url);
  const file = await open(location).catch(() => null);
  if (file === null) return false;
  try {
    response.writeHead(200, {
      ...SECURITY_HEADERS,
      'content-type': type,
      'content-length': (await file.stat()).size,
      ...(encoding && { 'content-encoding': encoding.name }),
      vary: 'accept-encoding',
      // Assets can be cached forever, because their names contain a content hash.
      'cache-control': asset === undefined ? 'no-cache' : 'public, max-age=31536000, immutable',
    });
    await pipeline(file.createReadStream(), response);
  } catch {
    response.destroy(); // the client has gone
  } finally {
    await file.close();
  }
  return true;
}
