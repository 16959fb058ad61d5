/**
 * Pins the images of requests. A manifest is pinned when it arrives, so that a dry run shows a tag
 * that has moved, and its images are recorded just before it goes to the log.
 *
 *  - images/pinned-by-orchestrator: Every `imageDigest` that a request stores was resolved by this
 *    orchestrator in the request's namespace, and has the signatures that the namespace requires.
 */

import { refusalError } from '../../../api/errors.ts';
import {
  beyondAllowance,
  describeHostAccess,
  HOST_PERMISSIONS,
  hostAccessOf,
} from '../../../core/access/host-access.ts';
import { must } from '../../../core/base/assert.ts';
import { namespaceOf, namespaceOfId } from '../../../core/base/namespaces.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import type {
  ReleaseConversion,
  StoreSitePatches,
} from '../../../core/model/application-requests.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { isBuiltImage } from '../../../core/model/spec/container.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import {
  readPatch,
  type SitePatch,
  type SitePatches,
  withPatch,
} from '../../../core/model/spec/site-table-schema.ts';
import { accessIndexOf } from '../../../core/orchestrator/access/access-state.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { OrchestratorDriver } from '../../../drivers/orchestrator/orchestrator-driver.ts';
import type { PreparationContext } from '../../../drivers/orchestrator/request-checker.ts';
import { isSameEntry } from '../../../services/applications/core/earlier-conversions.ts';
import { isServiceMember } from '../../../services/applications/core/member-requests.ts';
import { historyOf, readMembers } from '../../../services/applications/core/records.ts';
import { type ResourceLister, resourcesWith } from '../../../services/values/core/resolver.ts';
import { withoutPatches } from '../../../services/values/core/site-patches.ts';
import {
  formatImageId,
  type ImageId,
  ImageTable,
  type ResolvedImage,
} from '../core/image-table.ts';
import {
  type ContainerProgram,
  containersOf,
  findImageUsers,
  programOfMember,
} from '../core/image-uses.ts';
import { imageLimits } from '../core/limits.ts';
import { normaliseImage } from '../core/names.ts';
import {
  type FindDigest,
  type ImageFields,
  listNamedImages,
  pinPatch,
  pinResource,
  pinSpec,
} from '../core/pin-specs.ts';
import type { ImageResolution, ImageResolver } from './image-resolver.ts';

export interface ImagePinnerComponents {
  readonly driver: Pick<OrchestratorDriver, 'core' | 'submit'>;
  readonly resolver: ImageResolver;
}

type ResolveDigest = (fields: ImageFields) => Promise<string | undefined>;

/** All methods reject with a `CodedError`. */
export class ImagePinner {
  readonly #components: ImagePinnerComponents;
  /** The latest resolutions that the table does not have yet, by `keyOf`. */
  readonly #unrecorded = new Map<string, ResolvedImage>();

  constructor(components: ImagePinnerComponents) {
    this.#components = components;
  }

  /** `pending` will be applied along with the manifest, and may contain its logins. */
  async pinManifest(resource: Resource, pending: readonly ClientRequest[]): Promise<Resource> {
    const warnings = new Set<string>();
    const resources = resourcesWith(this.#components.driver.core.state, pending);
    const find = this.#createFinder(namespaceOf(resource.metadata.name), resources, warnings);
    const pinned = await pinWith(find, (digestOf) => pinResource(resource, digestOf));
    return warnings.size > 0 ? { ...pinned, warning: [...warnings].join('; ') } : pinned;
  }

  /** The image with this digest, which may have been resolved but not recorded yet. */
  find(id: ImageId, name: string): ResolvedImage | undefined {
    const { state } = this.#components.driver.core;
    return this.#unrecorded.get(keyOf(id, name)) ?? state.part(ImageTable).get(id);
  }

  /** Resolves to the request to propose. A dry run makes the same checks, but records nothing. */
  async prepare(request: ClientRequest, context: PreparationContext): Promise<ClientRequest> {
    if (request.type === 'storeSitePatches') return this.#preparePatches(request, context);
    if (request.type === 'submitRuns') return this.#prepareRuns(request, context);
    if (request.type === 'applyService' || request.type === 'applyResource') {
      const program = programOfMember(request);
      if (program) await this.#admit(namespaceOf(request.name), program, context);
    }
    return request;
  }

  async #prepareRuns(
    request: Extract<ClientRequest, { type: 'submitRuns' }>,
    context: PreparationContext,
  ) {
    const works = [...request.works];
    /** The index of each pinned work. Runs of different namespaces cannot share one. */
    const indexes = new Map<string, number>();
    const runs = [];
    for (const run of request.runs) {
      const { id, work: at = -1 } = run;
      const [namespace, work] = [namespaceOfId(id), request.works[at]];
      const key = `${namespace} ${at}`;
      if (work && !indexes.has(key)) {
        const program = await pinWith(this.#createFinder(namespace), (digestOf) =>
          pinSpec(work.program, digestOf),
        );
        await this.#admit(namespace, program, context);
        const index = works[at] === work ? at : works.length;
        works[index] = { ...work, program };
        indexes.set(key, index);
      }
      runs.push(work ? { ...run, work: indexes.get(key) } : run);
    }
    return { ...request, works, runs };
  }

  /** A wrong image in one site's values skips that site, instead of blocking the others. */
  async #preparePatches(
    request: StoreSitePatches,
    context: PreparationContext,
  ): Promise<StoreSitePatches> {
    const namespace = namespaceOf(request.name);
    const find = this.#createFinder(namespace);
    // Changing a value is not a release, so a tag keeps the digest that the version has for it.
    const findIn =
      (base: ServiceSpec): ResolveDigest =>
      async ({ imagePullPolicy: policy, ...fields }) =>
        containersOf(base).find(({ image }) => image === fields.image)?.imageDigest ??
        find({ ...fields, imagePullPolicy: policy === 'never' ? policy : 'if-missing' });
    const pin = async (base: ServiceSpec, text: string) => {
      try {
        const patch = await pinWith(findIn(base), (digestOf) => pinPatch(base, text, digestOf));
        if (readPatch(patch).fields)
          await this.#admit(namespace, withPatch(withoutPatches(base), readPatch(patch)), context);
        return patch;
      } catch (error) {
        if (!(error instanceof CodedError) || !LASTING_ERRORS.includes(error.code)) throw error;
        return JSON.stringify({
          problem: `cannot run the project: ${error.message}`,
        } satisfies SitePatch);
      }
    };
    const history = historyOf(context.state, request.name);
    const pinAll = async <One extends ReleaseConversion>(conversion: One): Promise<One> => {
      const members = readMembers(history.find((one) => isSameEntry(one, conversion)));
      const patches: Record<string, SitePatches> = {};
      for (const [service, list] of Object.entries(conversion.patches)) {
        const base = members.filter(isServiceMember).find(({ name }) => name === service)?.spec;
        if (!base) throw new CodedError('conflict', `service ${service} has changed`);
        patches[service] = await Promise.all(
          list.map(async ({ patch, paths }) => ({ patch: await pin(base, patch), paths })),
        );
      }
      return { ...conversion, patches };
    };
    const current = await pinAll(request);
    return { ...current, earlier: await Promise.all((request.earlier ?? []).map(pinAll)) };
  }

  /** The finder resolves each name once, so that a moving tag cannot split an application. */
  #createFinder(
    namespace: string,
    resources?: ResourceLister,
    warnings?: Set<string>,
  ): ResolveDigest {
    const resolutions = new Map<string, Promise<ImageResolution>>();
    return async ({ image: name, imageLogin, imagePullPolicy }) => {
      const key = JSON.stringify([normaliseImage(name), imageLogin, imagePullPolicy]);
      const query = { namespace, image: name, imageLogin, imagePullPolicy, resources };
      const resolution = resolutions.get(key) ?? this.#components.resolver.resolve(query);
      resolutions.set(key, resolution);
      const { image, warning } = await resolution;
      if (warnings)
        for (const text of [warning, image && this.#components.resolver.warnOfArchitecture(image)])
          if (text) warnings.add(text);
      if (image && !image.pushedWith) this.#unrecorded.set(keyOf(image, name), image);
      const [oldest = ''] = this.#unrecorded.keys();
      if (this.#unrecorded.size > imageLimits.images) this.#unrecorded.delete(oldest);
      return image?.digest;
    };
  }

  /** Checks the pinned images of a program, and records the new ones. */
  async #admit(
    namespace: string,
    program: ServiceSpec,
    context: PreparationContext,
  ): Promise<void> {
    const containers = containersOf(program);
    // The sites of a per-site project have many specs, but few images.
    const keyOfUse = ({ image, imageDigest, imageLogin }: ContainerProgram) =>
      JSON.stringify([image, imageDigest, imageLogin]);
    for (const users of Map.groupBy(containers, keyOfUse).values())
      await this.#admitImage(namespace, users, context);
  }

  /** All of `users` name the same image, with the same login. */
  async #admitImage(
    namespace: string,
    users: readonly ContainerProgram[],
    { isDryRun, state }: PreparationContext,
  ) {
    const { driver, resolver } = this.#components;
    const spec = must(users[0], 'a user of the image');
    if (spec.imageDigest === undefined && isBuiltImage(spec.image) && !isDryRun)
      throw new CodedError('image_not_found', `${spec.image} has not been pushed`);
    if (spec.imageDigest === undefined) return this.#requireNoKeys(state, namespace, spec);
    const id = { namespace, digest: spec.imageDigest };
    const stored = driver.core.state.part(ImageTable).get(id);
    const known = this.find(id, spec.image);
    if (!known) throw new CodedError('unavailable', `${spec.image} has just been removed`);
    // The same file may have added a key to the namespace since the image was resolved.
    const image = await resolver.complete(
      known,
      {
        namespace,
        image: spec.image,
        imageLogin: spec.imageLogin,
        resources: state,
      },
      state,
    );
    for (const user of users) this.#checkPusher(state, image, user);
    if (isDryRun) return;
    if (this.#needsRecord(image, known !== stored)) {
      const outcome = await driver.submit({ type: 'tagImage', image });
      if (!outcome.ok) throw refusalError(outcome.error);
    }
    this.#unrecorded.delete(keyOf(id, spec.image));
  }

  /** An unused image is recorded again, so that it is not removed before the request commits. */
  #needsRecord(image: ResolvedImage, mayMoveTag: boolean): boolean {
    const { state } = this.#components.driver.core;
    const stored = state.part(ImageTable).get(image);
    if (!stored?.tags.includes(image.name)) return mayMoveTag;
    if (stored.login !== image.login || stored.signedBy.length < image.signedBy.length) return true;
    return !image.pushedWith && !findImageUsers(state).has(formatImageId(image));
  }

  #requireNoKeys(state: OrchestratorState, namespace: string, { image }: ContainerProgram): void {
    const index = accessIndexOf(state);
    if (
      index
        .requirementsOf({ namespace, level: 0 })
        .some(({ require }) => require?.imageKeys?.length)
    )
      throw new CodedError(
        'image_unsigned',
        `${image} would come from a node's engine, unverified`,
      );
  }

  /** Otherwise a team could push its own `nginx`, and wait for a privileged service to use it. */
  #checkPusher(
    state: OrchestratorState,
    { name, namespace, pushedWith }: ResolvedImage,
    spec: ContainerProgram,
  ): void {
    if (!pushedWith) return;
    const index = accessIndexOf(state);
    const lacking = beyondAllowance(
      hostAccessOf(spec),
      index.allowanceOf({ namespace, level: 0 }),
    ).find(({ kind }) => !pushedWith.includes(HOST_PERMISSIONS[kind]));
    if (lacking)
      throw new CodedError(
        'forbidden',
        `${name} was pushed by a user who may not grant ${describeHostAccess(lacking)}; push or pull the image yourself`,
      );
  }
}

const LASTING_ERRORS = [
  'forbidden',
  'image_invalid',
  'image_not_found',
  'image_refused',
  'image_unsigned',
];

function keyOf(id: ImageId, name: string): string {
  return `${formatImageId(id)} ${normaliseImage(name)}`;
}

async function pinWith<Pinned>(resolve: ResolveDigest, pin: (find: FindDigest) => Pinned) {
  const digests = await Promise.all(listNamedImages(pin).map(resolve));
  return pin(() => digests.shift());
}
