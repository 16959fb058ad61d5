/** The routes for images (ADR 0034). */

import { list, outcomeSchema } from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { showProgress } from '../../../cli/output/progress.ts';
import type { Shell } from '../../../cli/shell.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import {
  downloadStatusSchema,
  type ImageKey,
  type ImagePull,
  type ImagePush,
  imageViewSchema,
  missingFilesSchema,
  pulledImageSchema,
} from '../core/schema.ts';

export class ImageClient {
  readonly #transport: ApiTransport;

  constructor(transport: ApiTransport) {
    this.#transport = transport;
  }

  async list() {
    return accept(list(imageViewSchema), await this.#transport.json('GET', '/v1/images')).items;
  }

  async findMissing(push: ImagePush): Promise<readonly string[]> {
    return accept(missingFilesSchema, await this.#post('/missing', push)).missing;
  }

  async push(push: ImagePush) {
    return accept(outcomeSchema, await this.#post('', push));
  }

  async pull(pull: ImagePull) {
    return accept(pulledImageSchema, await this.#post('/pull', pull));
  }

  /** False if the orchestrator has lost the files of a pushed image. */
  async has(key: ImageKey): Promise<boolean> {
    return accept(downloadStatusSchema, await this.#post('/download', key)).state !== 'failed';
  }

  /** Waits until the orchestrator has the image, and returns the list of its files. */
  async download(key: ImageKey, { stderr }: Pick<Shell, 'stderr'>): Promise<BlobReference> {
    let summary = 'pulling image';
    const progress = showProgress(stderr, () => ({ outline: summary, summary, obstacles: [] }));
    try {
      for (;;) {
        const status = accept(downloadStatusSchema, await this.#post('/download', key));
        if (status.state === 'stored') return status.contents;
        if (status.state === 'failed')
          throw new CodedError(
            status.code === 'node_unsuitable' ? 'image_invalid' : status.code,
            status.what,
          );
        summary = status.progress || summary;
        progress.changed();
      }
    } finally {
      progress.end();
    }
  }

  async delete(name: string): Promise<void> {
    const query = new URLSearchParams({ namespace: this.#transport.namespace, name });
    await this.#transport.json('DELETE', `/v1/images?${query}`);
  }

  #post(path: string, body: object): Promise<unknown> {
    return this.#transport.json('POST', `/v1/images${path}`, {
      body,
      waitMs: limits.imageResolveMs,
    });
  }
}
