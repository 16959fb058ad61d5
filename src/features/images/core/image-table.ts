/**
 * The images that were pushed to this orchestrator, or that it has resolved in a registry.
 *
 *  - images/own-namespace-only: A namespace can use an image or a layer only if it has uploaded the
 *    bytes, or downloaded them with a login that it owns or was granted. Knowing a digest grants
 *    nothing.
 */

import { DEFAULT_NAMESPACE, namespaceOf } from '../../../core/base/namespaces.ts';
import { NO_USE } from '../../../core/capacity/quota-use.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { StateQueries } from '../../../core/orchestrator/state/queries.ts';
import type { StatePart } from '../../../core/orchestrator/state/state.ts';
import { imagesOf, programOfMember } from './image-uses.ts';
import { repositoryOf } from './names.ts';

export interface ImagePlatform {
  readonly architecture: string;
  /** The digest of the platform's manifest in the registry. Absent for a pushed image. */
  readonly manifest?: string | undefined;
  /** Set once the files are on a majority of the voters. */
  readonly contents?: BlobReference | undefined;
  /** The size of each file by a prefix of its hash, so that a shared layer is counted once. */
  readonly sizes?: Readonly<Record<string, number>> | undefined;
}

export interface ImageId {
  readonly namespace: string;
  readonly digest: string;
}

export interface ResolvedImage extends ImageId {
  /** The normalised name. For an image from a registry, it says where the layers are. */
  readonly name: string;
  readonly platforms: readonly ImagePlatform[];
  /** The full name of the Secret with the login for the registry. */
  readonly login?: string | undefined;
  /** Only for a pushed image: the host permissions of the user who pushed it last. */
  readonly pushedWith?: readonly string[] | undefined;
  /** The hashes of the public keys whose signatures have been verified. */
  readonly signedBy: readonly string[];
}

export interface ImageRecord extends ResolvedImage {
  readonly tags: readonly string[];
  readonly updatedAtMs: number;
}

export function formatImageId({ digest, namespace }: ImageId): string {
  return `${namespace} ${digest}`;
}

/** The same digest may be in several registries, and a login must reach only its own. */
export function loginFor(image: ResolvedImage | undefined, name: string): string | undefined {
  return image && repositoryOf(image.name) === repositoryOf(name) ? image.login : undefined;
}

/** The disk space of these platforms together. */
export function bytesOfPlatforms(platforms: readonly Pick<ImagePlatform, 'sizes'>[]): number {
  const files = new Map(platforms.flatMap(({ sizes = {} }) => Object.entries(sizes)));
  return [...files.values()].reduce((sum, bytes) => sum + bytes, 0);
}

export class ImageTable implements StatePart {
  /** The least recently added first. */
  readonly #images = new Map<string, ImageRecord>();
  /** Counts changes, so that a replica can tell cheaply whether it has work to do. */
  revision = 0;

  all(namespace?: string): ImageRecord[] {
    const all = [...this.#images.values()];
    return namespace === undefined ? all : all.filter((one) => one.namespace === namespace);
  }

  get(id: ImageId): ImageRecord | undefined {
    return this.#images.get(formatImageId(id));
  }

  /** `name` must be normalised. */
  findTagged(namespace: string, name: string): ImageRecord | undefined {
    return this.all(namespace).find(({ tags }) => tags.includes(name));
  }

  platformsIn(namespace?: string): ImagePlatform[] {
    return this.all(namespace).flatMap(({ platforms }) => platforms);
  }

  put(record: ImageRecord): void {
    this.revision += 1;
    this.#images.set(formatImageId(record), record);
  }

  delete(id: ImageId): void {
    this.#images.delete(formatImageId(id));
  }

  removeNamespace(namespace: string): void {
    for (const image of this.all(namespace)) this.delete(image);
  }

  toJSON(): readonly ImageRecord[] {
    return this.all();
  }

  restore(stored: readonly ImageRecord[] = []): void {
    this.#images.clear();
    for (const record of stored) this.put(record);
  }
}

export const imageQueries: StateQueries = {
  lacksImage(state, member) {
    const program = programOfMember(member);
    const images = program ? imagesOf(program, namespaceOf(member.name)) : [];
    return images.some((id) => !state.part(ImageTable).get(id));
  },
  pushedImages: (state) =>
    state
      .part(ImageTable)
      .all()
      .reverse()
      .filter(({ pushedWith }) => pushedWith)
      .map(({ digest, name, namespace, platforms, tags }) => ({
        name:
          (tags[0] ?? `${repositoryOf(name)}@${digest}`) +
          (namespace === DEFAULT_NAMESPACE ? '' : ` in namespace ${namespace}`),
        folders: platforms.flatMap(({ contents }) => contents ?? []),
      })),
  useIn: (state, namespace) => ({
    ...NO_USE,
    disk: bytesOfPlatforms(state.part(ImageTable).platformsIn(namespace)),
  }),
};
