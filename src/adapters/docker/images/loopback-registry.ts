/**
 * Serves one image to the engine for the duration of a pull (OCI Distribution, "Pull"). Unlike a
 * load, a pull skips the layers that the engine already has.
 *
 *  - docker/secret-registry-path: Every local user can reach loopback, so the image is served only
 *    below a random path.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { createServer } from 'node:http';
import { pipeline } from 'node:stream';
import { assert } from '../../../core/base/assert.ts';
import type { ImageFile, LocalImage } from '../../../ports/local-image.ts';
import { deliveredNameOf } from './delivered-names.ts';

const MEDIA_TYPE = 'application/vnd.oci.image';
const MANIFEST_TYPE = `${MEDIA_TYPE}.manifest.v1+json`;
/** Engines download a few layers at a time. Other users must not exhaust the file descriptors. */
const CONNECTIONS = 64;

interface LoopbackRegistry {
  /** The image name to pull. */
  readonly name: string;
  wasReached(): boolean;
  close(): void;
}

export async function serveImage(
  image: LocalImage,
  onProgress: () => void,
): Promise<LoopbackRegistry> {
  const secret = randomBytes(16).toString('hex');
  const manifest = manifestOf(image);
  const files = new Map(
    [image.config, ...image.layers].map((one) => [`sha256:${one.sha256}`, one]),
  );
  let wasReached = false;
  const server = createServer(({ method, url = '' }, response) => {
    const [, , given = '', , kind, digest = ''] = url.split('/');
    if (method !== 'GET' && method !== 'HEAD') return void response.writeHead(405).end();
    if (!timingSafeEqual(hash(given), hash(secret)))
      return void response.writeHead(url === '/v2/' ? 200 : 404).end();
    wasReached = true;
    if (kind === 'manifests') {
      response.writeHead(200, {
        'content-type': MANIFEST_TYPE,
        'content-length': manifest.length,
        'docker-content-digest': `sha256:${hash(manifest).toString('hex')}`,
      });
      return void response.end(manifest);
    }
    const file = kind === 'blobs' ? files.get(digest) : undefined;
    if (!file) return void response.writeHead(404).end();
    response.writeHead(200, { 'content-length': file.bytes });
    if (method === 'HEAD') return void response.end();
    // The engine reports a broken download.
    pipeline(createReadStream(file.path).on('data', onProgress), response, () => undefined);
  });
  server.maxConnections = CONNECTIONS;
  await once(server.listen(0, '127.0.0.1'), 'listening');
  server.on('error', () => undefined); // a connection that cannot be accepted fails only the pull
  const address = server.address();
  assert(typeof address === 'object' && address !== null, 'a TCP server has a port');
  return {
    name: deliveredNameOf(image.config.sha256, `127.0.0.1:${address.port}/${secret}`),
    wasReached: () => wasReached,
    close: () => server.close().closeAllConnections(),
  };
}

function manifestOf({ config, layers }: LocalImage): string {
  const describe = (type: string, { bytes, sha256 }: ImageFile) => ({
    mediaType: `${MEDIA_TYPE}.${type}`,
    digest: `sha256:${sha256}`,
    size: bytes,
  });
  return JSON.stringify({
    schemaVersion: 2,
    mediaType: MANIFEST_TYPE,
    config: describe('config.v1+json', config),
    layers: layers.map((layer) => describe('layer.v1.tar', layer)),
  });
}

function hash(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}
