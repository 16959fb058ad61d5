/** The routes for artifacts: their names, and the blobs that contain them (ADR 0034). */
import { gzipSync } from 'node:zlib';
import { type ApplyOutcome, outcomeSchema } from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import { API_VERSION } from '../../../core/model/spec/service.ts';
import { blobProgressSchema } from '../api/schemas.ts';
import type { ArtifactSpec } from '../core/kind/schema.ts';

export class BlobClient {
  readonly #transport: ApiTransport;
  readonly #encoding: 'gzip' | undefined;

  /** `encoding` compresses uploads. */
  constructor(transport: ApiTransport, encoding?: 'gzip') {
    this.#encoding = encoding;
    this.#transport = transport;
  }

  /** Uploads a piece, and returns how many bytes of the blob the server has. */
  async send(blob: BlobReference, from: number, piece: Uint8Array): Promise<number> {
    const body = this.#encoding ? gzipSync(piece, { level: 3 }) : piece;
    const path = pathOf(blob, from) + (this.#encoding ? `&encoding=${this.#encoding}` : '');
    const answer = await this.#transport.json('PUT', path, { body });
    return accept(blobProgressSchema, answer).received;
  }

  /** Streams the blob from byte `from` on. Throws `StreamBroken` if the connection breaks. */
  read(blob: BlobReference, from: number): AsyncGenerator<Buffer> {
    return this.#transport.stream(pathOf(blob, from), 'application/octet-stream');
  }

  /** Names an artifact whose contents have been sent. */
  async name(
    name: string,
    spec: ArtifactSpec,
    labels?: Readonly<Record<string, string>>,
  ): Promise<ApplyOutcome> {
    const body = { apiVersion: API_VERSION, kind: 'Artifact', metadata: { name, labels }, spec };
    return accept(
      outcomeSchema,
      await this.#transport.json('PUT', `/v1/artifacts/${name}`, { body }),
    );
  }
}

function pathOf({ bytes, sha256 }: BlobReference, from: number): string {
  return `/v1/blobs/${sha256}?bytes=${bytes}&from=${from}`;
}
