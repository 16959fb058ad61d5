/** Decides which digest an image name stands for in a namespace. It changes no state. */

import { FairQueue } from '../../../async/fair-queue.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { type SummaryGroup, UNCLEAR } from '../../../core/model/messages/summary.ts';
import type { ImagePullPolicy } from '../../../core/model/spec/container.ts';
import { isBuiltImage } from '../../../core/model/spec/container.ts';
import type { SecretCipher, SecretValues } from '../../../core/model/spec/secrets.ts';
import { accessIndexOf } from '../../../core/orchestrator/access/access-state.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import { sha256 } from '../../../drivers/sha256.ts';
import { providersOf } from '../../../services/reconcile/core/contents.ts';
import type { ResourceLister } from '../../../services/values/core/resolver.ts';
import { ImageTable, loginFor, type ResolvedImage } from '../core/image-table.ts';
import { imageLimits } from '../core/limits.ts';
import { choosePlatform, locateImage, normaliseImage, repositoryOf } from '../core/names.ts';
import {
  indexOrManifestSchema,
  listPlatforms,
  ociConfigSchema,
  parseDocument,
} from '../core/oci.ts';
import type { CredentialPrograms } from './credential-programs.ts';
import {
  fixedLogin,
  type LoginSource,
  NO_LOGIN,
  NoRouteToRegistry,
  type Registries,
  RegistryClient,
} from './registry-client.ts';
import { findSigningKeys } from './signatures.ts';

export interface ImageResolverComponents {
  readonly core: Pick<Orchestrator, 'state'>;
  readonly registries: Registries;
  readonly helpers: CredentialPrograms;
  /** The known nodes that can run containers. */
  readonly nodes: () => readonly SummaryGroup[];
  /** Returns null while this replica does not hold the voters' key. */
  readonly cipher: () => SecretCipher | null;
}

export interface ImageQuery {
  readonly namespace: string;
  readonly image: string;
  /** The full name of a Secret. */
  readonly imageLogin?: string | undefined;
  readonly imagePullPolicy?: ImagePullPolicy | undefined;
  /** The resources as they will be once the current request has been applied. */
  readonly resources?: ResourceLister | undefined;
}

export interface ImageResolution {
  /** Undefined if the engines of the nodes have to provide the image. */
  readonly image?: ResolvedImage | undefined;
  readonly warning?: string;
}

/** All methods reject with a `CodedError`. */
export class ImageResolver {
  readonly #components: ImageResolverComponents;
  /** By namespace, so that one team's slow registry does not delay the others. */
  readonly #lookups = new FairQueue({ share: imageLimits.registryLookups });

  constructor(components: ImageResolverComponents) {
    this.#components = components;
  }

  /** Prefers the namespace's own tag, as an engine prefers the image that it already has. */
  async resolve(query: ImageQuery): Promise<ImageResolution> {
    const { core, helpers, registries } = this.#components;
    const { image: name, imagePullPolicy: policy, namespace } = query;
    const table = core.state.part(ImageTable);
    const known = table.findTagged(namespace, normaliseImage(name));
    const { host, version } = locateImage(name);
    const isMoving = policy === undefined ? version === 'latest' : policy === 'always';
    // A third party may own the name of a pushed image in a public registry.
    const isCurrent = known && (known.pushedWith || !isMoving);
    // A dry run does not push what it builds.
    if (isCurrent || policy === 'never' || isBuiltImage(name) || !registries.allows(host))
      return { image: known && (await this.complete(known, query)) };
    const pushed = table
      .all(namespace)
      .flatMap(({ pushedWith, tags }) => (pushedWith ? tags : []))
      .filter((tag) => repositoryOf(tag) === repositoryOf(name));
    if (!known && pushed.length > 0)
      throw new CodedError(
        'image_not_found',
        `${name} has not been pushed, unlike ${listNames(pushed.reverse())}; push it, or get it from its registry with tendril image pull`,
      );
    try {
      return { image: await this.pull(query) };
    } catch (error) {
      if (!(error instanceof CodedError) || error.code !== 'image_unavailable') throw error;
      if (known)
        return {
          image: await this.complete(known, query),
          warning: `using the stored ${name}. ${error.message}`,
        };
      // An outage must not make sites depend on their engines' images, or send them a login.
      const hasWorked = table
        .all(namespace)
        .some((one) => !one.pushedWith && locateImage(one.name).host === host);
      const nodes = this.#components.nodes();
      const lacksEngines = nodes.length > 0 && nodes.every(({ lacksEngine }) => lacksEngine);
      const hasLogin = query.imageLogin !== undefined || helpers.find(namespace, name) !== null;
      if (hasWorked || lacksEngines || hasLogin || !(error instanceof NoRouteToRegistry))
        throw error;
      return { warning: `${host} is unreachable, so each node's engine must already have ${name}` };
    }
  }

  /** Asks the registry, whatever the namespace has. */
  async pull(query: ImageQuery): Promise<ResolvedImage> {
    const { namespace } = query;
    const name = normaliseImage(query.image);
    const table = this.#components.core.state.part(ImageTable);
    const tagged = table.findTagged(namespace, name);
    const { digest, platforms } = await this.#lookUp(query, (client) =>
      readPlatforms(client, name, tagged),
    );
    const known = table.get({ namespace, digest });
    return this.complete(
      { signedBy: known?.signedBy ?? [], namespace, digest, name, platforms },
      query,
    );
  }

  /** Only a warning, because a node with the image's architecture may join later. */
  warnOfArchitecture({ name, platforms }: ResolvedImage): string | undefined {
    const present = [...new Set(this.#components.nodes().map(({ architecture }) => architecture))];
    if (
      present.length === 0 ||
      present.some((one) => one === UNCLEAR || choosePlatform(platforms, one))
    )
      return undefined;
    const offered = listNames(platforms.map(({ architecture }) => architecture));
    return `${name} is for ${offered}, but the nodes are ${listNames(present)}`;
  }

  /** Throws `image_unsigned` if the namespace requires a signature that the image lacks. */
  requireSignature(image: ResolvedImage, state = this.#components.core.state): void {
    if (this.#lackingKeys(image, state).length === 0) return;
    const problem = image.pushedWith
      ? 'was pushed, so it has no signature'
      : `has no signature by a key of namespace ${image.namespace}`;
    throw new CodedError('image_unsigned', `${image.name} ${problem}`);
  }

  connect(query: ImageQuery, signal = AbortSignal.timeout(limits.imageResolveMs)) {
    const init = { image: query.image, login: this.#readLogin(query), signal };
    return new RegistryClient(this.#components.registries, init);
  }

  /** The secret that the image was resolved with, unless a credential helper has replaced it. */
  recallLogin(known: ResolvedImage | undefined, name: string): string | undefined {
    const hasHelper = known && this.#components.helpers.find(known.namespace, name);
    return hasHelper ? undefined : loginFor(known, name);
  }

  /** Adds the query's name and login, and the signatures that the namespace requires. */
  async complete(
    known: ResolvedImage,
    query: ImageQuery,
    state = this.#components.core.state,
  ): Promise<ResolvedImage> {
    const { digest, namespace, platforms, pushedWith } = known;
    const keys = pushedWith ? [] : this.#lackingKeys(known, state);
    const found =
      keys.length > 0
        ? await this.#lookUp(query, (client) => findSigningKeys(client, digest, keys))
        : [];
    const signedBy = [...known.signedBy, ...found.map(sha256)];
    const name = normaliseImage(query.image);
    const login = query.imageLogin ?? this.recallLogin(known, name);
    const image = { namespace, digest, name, platforms, login, pushedWith, signedBy };
    this.requireSignature(image, state);
    return image;
  }

  /** One request can name thousands of images, and a registry can send megabytes for each. */
  #lookUp<Value>(query: ImageQuery, read: (client: RegistryClient) => Promise<Value>) {
    const waiting = AbortSignal.timeout(limits.imageResolveMs);
    return this.#lookups.run(async () => {
      if (!waiting.aborted) return read(this.connect(query));
      throw new CodedError(
        'image_unavailable',
        `${query.image}: too many other images are waiting for their registries; try again`,
      );
    }, query.namespace);
  }

  #lackingKeys(
    { namespace, signedBy }: ResolvedImage,
    state = this.#components.core.state,
  ): string[] {
    return accessIndexOf(state)
      .requirementsOf({ namespace, level: 0 })
      .map(({ require }) => require?.imageKeys ?? [])
      .filter((keys) => !keys.some((key) => signedBy.includes(sha256(key))))
      .flat();
  }

  #readLogin({ image, imageLogin, namespace, resources }: ImageQuery): LoginSource {
    if (imageLogin === undefined)
      return this.#components.helpers.find(namespace, image) ?? NO_LOGIN;
    const providers = providersOf(resources ?? this.#components.core.state, imageLogin);
    const secret = providers.find(({ name }) => name === imageLogin) ?? providers[0];
    if (!secret)
      throw new CodedError('image_refused', `${image}: secret ${imageLogin} does not exist`);
    const cipher = this.#components.cipher();
    if (!cipher) throw new CodedError('unavailable', 'this replica cannot open secrets yet');
    const [{ password = '', username = '' } = {}] = JSON.parse(
      cipher.open(secret.spec.text),
    ) as SecretValues[];
    return fixedLogin({ username, password });
  }
}

/** The registry's word can confirm the namespace's own tag, but any other digest is computed. */
async function readPlatforms(
  client: RegistryClient,
  name: string,
  tagged: ResolvedImage | undefined,
): Promise<Pick<ResolvedImage, 'digest' | 'platforms'>> {
  const { version } = locateImage(name);
  if (tagged && !tagged.pushedWith && (await client.isCurrent(version, tagged.digest)))
    return {
      digest: tagged.digest,
      platforms: tagged.platforms.map(({ architecture, manifest }) => ({ architecture, manifest })),
    };
  const { digest, text } = await client.read('manifests', version);
  const document = parseDocument(indexOrManifestSchema, text, `the manifest of ${name}`);
  const platforms = 'manifests' in document ? listPlatforms(document.manifests) : [];
  if ('config' in document) {
    const config = await client.read('blobs', document.config.digest);
    const { architecture } = parseDocument(
      ociConfigSchema,
      config.text,
      `the configuration of ${name}`,
    );
    platforms.push({ architecture, manifest: digest });
  }
  if (platforms.length === 0) throw new CodedError('image_invalid', `${name} is not for Linux`);
  return { digest, platforms };
}
