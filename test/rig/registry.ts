/**
 * A registry of one image on loopback, for tests of pulling: just enough of the distribution API
 * (OCI Distribution Specification 1.1, "Pulling manifests", "Pulling blobs") for an engine to fetch
 * by tag and by digest. Engines take registries on 127.0.0.0/8 without TLS.
 */
import { createHash } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { writeBusyboxTar } from './docker.ts';

const MANIFEST = 'application/vnd.docker.distribution.manifest.v2+json';
const CONFIG = 'application/vnd.docker.container.image.v1+json';
const LAYER = 'application/vnd.docker.image.rootfs.diff.tar.gzip';
const EMPTY_TAR = Buffer.alloc(1024);

export interface RegistryRig {
  /** `127.0.0.1:PORT/busybox`, without a tag; its tags are `1` and `latest`. */
  readonly repository: string;
  /** Of the first manifest: `sha256:...` */
  readonly digest: string;
  /** Requests for the layer: how often the image was really fetched. */
  layerRequests(): number;
  /** From now on layers are not answered before this is called again with false. */
  holdLayers(hold: boolean): void;
  /** `user:password`, which each request has to show from now on; null: none. */
  requireLogin(login: string | null): void;
  /** From now on the connection ends in the middle of each layer. */
  cutLayers(cut: boolean): void;
  /** Moves the tags to an image with this text in `/etc/release`, and these settings. */
  push(release: string, settings?: object): Promise<void>;
  /**
   * Adds the tag `release-RELEASE` for such an image with an empty second layer. Only that layer is
   * held or counted, so the engine can unpack the first one during an unfinished pull.
   */
  pushLayered(release: string): Promise<void>;
  stop(): Promise<void>;
}

export async function startRegistryRig(): Promise<RegistryRig> {
  const blobs = new Map<string, { readonly type: string; readonly content: Buffer }>();
  const add = (type: string, content: Buffer): string => {
    const digest = sha256(content);
    blobs.set(digest, { type, content });
    return digest;
  };
  let digest = addImage(add, [await busyboxTar('from the registry')]);

  const tags = new Map<string, string>();
  const baseLayers = new Set<string>();
  let layerRequests = 0;
  let held: (() => void)[] | null = null;
  let isCutting = false;
  let login: string | null = null;
  const server = createServer((request, response) => {
    const expected = login && `Basic ${Buffer.from(login).toString('base64')}`;
    if (expected !== null && request.headers.authorization !== expected)
      return void response
        .writeHead(401, { 'www-authenticate': 'Basic realm="test"' })
        .end('{"errors":[{"code":"UNAUTHORIZED","message":"a login is required"}]}');
    const [, kind, reference = ''] =
      /^\/v2\/busybox\/(manifests|blobs)\/(.+)$/.exec(request.url ?? '') ?? [];
    const blob = blobs.get(
      kind === 'manifests' && ['1', 'latest'].includes(reference)
        ? digest
        : (tags.get(reference) ?? reference),
    );
    if (request.url === '/v2/') return void response.end('{}');
    if (blob === undefined)
      return void response
        .writeHead(404)
        .end('{"errors":[{"code":"MANIFEST_UNKNOWN","message":"manifest unknown"}]}');
    const answer = () => {
      response.writeHead(200, {
        'content-type': blob.type,
        'content-length': blob.content.length,
        'docker-content-digest': sha256(blob.content),
      });
      if (request.method === 'HEAD') response.end();
      else if (!isCutting || blob.type !== LAYER) response.end(blob.content);
      else
        response.write(blob.content.subarray(0, blob.content.length / 2), () => response.destroy());
    };
    if (blob.type !== LAYER || baseLayers.has(reference)) return answer();
    layerRequests++;
    if (held === null) answer();
    else held.push(answer);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');

  return {
    repository: `127.0.0.1:${address.port}/busybox`,
    digest,
    layerRequests: () => layerRequests,
    holdLayers(hold) {
      const waiting = held ?? [];
      held = hold ? waiting : null;
      if (!hold) for (const answer of waiting) answer();
    },
    requireLogin(required) {
      login = required;
    },
    cutLayers(cut) {
      isCutting = cut;
    },
    async push(release, settings) {
      digest = addImage(add, [await busyboxTar(release)], settings);
    },
    async pushLayered(release) {
      const base = await busyboxTar(release);
      baseLayers.add(sha256(gzipSync(base)));
      tags.set(`release-${release}`, addImage(add, [base, EMPTY_TAR]));
    },
    async stop() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

/** Returns the digest of its manifest. */
function addImage(
  add: (type: string, content: Buffer) => string,
  tars: readonly Buffer[],
  settings = {},
): string {
  const layers = tars.map((tar) => gzipSync(tar));
  const config = Buffer.from(
    JSON.stringify({
      architecture:
        { x64: 'amd64', arm64: 'arm64', arm: 'arm' }[process.arch as string] ?? process.arch,
      os: 'linux',
      config: { Cmd: ['sh'], ...settings },
      rootfs: { type: 'layers', diff_ids: tars.map(sha256) },
      history: tars.map(() => ({ created_by: 'test' })),
    }),
  );
  const manifest = Buffer.from(
    JSON.stringify({
      schemaVersion: 2,
      mediaType: MANIFEST,
      config: { mediaType: CONFIG, size: config.length, digest: add(CONFIG, config) },
      layers: layers.map((one) => ({
        mediaType: LAYER,
        size: one.length,
        digest: add(LAYER, one),
      })),
    }),
  );
  return add(MANIFEST, manifest);
}

async function busyboxTar(release: string): Promise<Buffer> {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-registry-'));
  try {
    const tarPath = join(directory, 'layer.tar');
    await writeBusyboxTar(directory, tarPath, release);
    return await readFile(tarPath);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

function sha256(content: Buffer): string {
  return `sha256:${createHash('sha256').update(content).digest('hex')}`;
}
