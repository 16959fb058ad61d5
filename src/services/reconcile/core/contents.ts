/**
 * Puts the contents of configs, the sealed secrets and the hashes of artifacts into the specs of
 * services.
 */

import { limits } from '../../../core/base/limits/limits.ts';
import { DEFAULT_NAMESPACE, namespaceOf } from '../../../core/base/namespaces.ts';
import type { ConfigSpec } from '../../../core/kinds/config/schema.ts';
import type { SealedSecretSpec } from '../../../core/kinds/secret/schema.ts';
import { jsonSizeOf } from '../../../core/model/messages/json-size.ts';
import {
  type BlobReference,
  contentsOf,
  type InstanceBlob,
} from '../../../core/model/spec/artifact.ts';
import { fileAccessOf } from '../../../core/model/spec/fields.ts';
import { isRoute } from '../../../core/model/spec/publish.ts';
import {
  imageLoginOf,
  type SecretUse,
  VARIABLE_PATTERN,
} from '../../../core/model/spec/secrets.ts';
import type {
  InstanceFile,
  PlainSpec,
  ServiceSpec,
  SpecWithVariants,
} from '../../../core/model/spec/service.ts';
import { mayUse, type Shared } from '../../../core/model/spec/sharing.ts';
import { PATCH_INPUT, type SiteTable } from '../../../core/model/spec/site-table-schema.ts';
import { countTemplates, siteInputsOf } from '../../../core/model/spec/templates.ts';
import type { Variant } from '../../../core/model/spec/variant-schema.ts';
import { plainSpecsOf } from '../../../core/model/spec/variants.ts';
import { bootArtifactsOf, WITHOUT_BOOT_FILES } from '../../../core/model/spec/vm.ts';
import type { ResourceRecord } from '../../../core/orchestrator/state/records.ts';
import { valueLimits } from '../../values/core/limits.ts';
import { findProviders, type ResourceLister, SiteResolver } from '../../values/core/resolver.ts';
import { patchesByPath, withoutPatches } from '../../values/core/site-patches.ts';
import { createTable } from '../../values/core/site-table.ts';

/** The configs, secrets and artifacts of an orchestrator, by kind and name. */
export interface Contents extends ResourceLister {
  resource(kind: string, name: string): Pick<ResourceRecord, 'spec'> | undefined;
}

/** Restricts the contents to those that the namespace may use (namespaces/owner-shares). */
function contentsFor(state: Contents, namespace: string): Contents {
  return {
    resourcesOf: (kind) =>
      state
        .resourcesOf(kind)
        .filter(({ name }) => kind !== 'Secret' || namespaceOf(name) === namespace),
    secretsProviding: (provided) =>
      findProviders(state, provided).filter(({ name }) => namespaceOf(name) === namespace),
    resource(kind, name) {
      const found = state.resource(kind, name);
      const shared = kind === 'Artifact' ? (found?.spec as Shared | undefined) : undefined;
      return mayUse(namespace, namespaceOf(name), shared) ? found : undefined;
    },
  };
}

/** A service or a task. */
export type UserOfContents = Pick<PlainSpec, 'runtime' | 'configs' | 'secrets' | 'artifacts'> &
  Partial<Pick<ServiceSpec, 'publish' | 'volumes'>>;

/** The configs, secrets and artifacts that the service or the task uses, as `Config/web`. */
export function resourcesUsedBy(spec: UserOfContents | SpecWithVariants): string[] {
  if (spec.runtime === undefined) return [...new Set(plainSpecsOf(spec).flatMap(resourcesUsedBy))];
  const imageLogin = imageLoginOf(spec);
  return [
    ...spec.configs.map(({ name }) => `Config/${name}`),
    ...spec.secrets.map(({ name }) => `Secret/${name}`),
    ...(imageLogin === undefined ? [] : [`Secret/${imageLogin}`]),
    ...certificatesOf(spec).map((name) => `Secret/${name}`),
    ...artifactsOf(spec).map(({ name }) => `Artifact/${name}`),
  ];
}

/** A human-readable list of the resources that the service uses but that do not exist. */
export function missingContents(
  all: Contents,
  spec: UserOfContents | SpecWithVariants,
  namespace: string,
): string[] {
  if (spec.runtime === undefined)
    return [
      ...new Set(plainSpecsOf(spec).flatMap((plain) => missingContents(all, plain, namespace))),
    ];
  const state = contentsFor(all, namespace);
  const missing = resourcesUsedBy(spec).flatMap((resource) => {
    const [kind = '', name = ''] = resource.split('/');
    if (kind === 'Secret' ? providersOf(state, name).length > 0 : state.resource(kind, name))
      return [];
    const sharing = namespaceOf(name) === namespace ? '' : ` with sharedWith: [${namespace}]`;
    return `${kind.toLowerCase()} ${name}${sharing}`;
  });
  const imageLogin = imageLoginOf(spec);
  for (const login of imageLogin === undefined ? [] : providersOf(state, imageLogin))
    if (!('username' in login.spec.digests && 'password' in login.spec.digests))
      missing.push(`username and password in secret ${login.name}`);
  for (const { name, path } of bootArtifactsOf(spec))
    if (artifactNamed(state, name)?.folder)
      missing.push(`a file for spec.${path} in artifact ${name}, which is a folder`);
  for (const { name } of seedsOf(spec))
    if (artifactNamed(state, name)?.folder === false)
      missing.push(`a folder to seed a volume in artifact ${name}, which is a file`);
  for (const secret of certificatesOf(spec).flatMap((name) => providersOf(state, name)))
    if (!('certificate' in secret.spec.digests && 'key' in secret.spec.digests))
      missing.push(`certificate and key in secret ${secret.name}`);
  return missing;
}

type ArtifactUse = Omit<InstanceBlob, keyof BlobReference>;

/** Lists the spec's artifacts, including seeds and a VM's boot files. */
function artifactsOf(spec: UserOfContents): readonly ArtifactUse[] {
  return [...spec.artifacts, ...bootArtifactsOf(spec), ...seedsOf(spec)];
}

function seedsOf({ volumes = [] }: UserOfContents): readonly ArtifactUse[] {
  return volumes.flatMap(({ path, seed }) => (seed ? { name: seed, path, isSeed: true } : []));
}

/** The secrets with the certificates of published hosts. */
function certificatesOf({ publish = [] }: Pick<UserOfContents, 'publish'>): readonly string[] {
  return [...new Set(publish.flatMap(({ certificate }) => certificate ?? []))];
}

/**
 * Returns the spec with the contents of its configs, secrets and artifacts filled in. The service's
 * own variables take precedence over those from secrets, which take precedence over those from
 * configs. A later config or secret overrides an earlier one.
 */
export function withContents(all: Contents, declared: PlainSpec, namespace: string): PlainSpec;
export function withContents(all: Contents, declared: ServiceSpec, namespace: string): ServiceSpec;
export function withContents(all: Contents, declared: ServiceSpec, namespace: string): ServiceSpec {
  const isMarked = namespace === (declared.namespace ?? DEFAULT_NAMESPACE);
  const { sitePatches } = declared;
  const spec = withoutPatches(isMarked ? declared : { ...declared, namespace });
  // A spec from the parent has its table already.
  if (spec.siteTable) return spec;
  if (!sitePatches && resourcesUsedBy(spec).length + siteInputsOf(spec).length === 0) return spec;
  const state = contentsFor(all, namespace);
  const { env, files } = readConfigs(state, spec);
  const siteTable = siteTableOf(state, declared, env, files);
  for (const { name, folder } of siteTable ? [] : spec.secrets)
    if (folder === undefined)
      for (const key of Object.keys(secretNamed(state, name)?.digests ?? {})) delete env[key];
  const contents = {
    configs: [],
    secrets: [],
    env: { ...env, ...spec.env },
    files,
    ...(siteTable ? { siteTable } : { sealed: sealedSecretsOf(state, spec) }),
    artifacts: [],
    blobs: blobsOf(state, spec),
    volumes: spec.volumes.map(({ seed: _, ...volume }) => volume),
    publish: spec.publish.map(({ certificate: _, ...port }) => port),
  };
  if (spec.runtime === undefined)
    return { ...spec, ...contents, variants: spec.variants.map(withoutNames) };
  if (spec.runtime === 'vm') return { ...spec, ...contents, ...WITHOUT_BOOT_FILES };
  return spec.runtime === 'container'
    ? { ...spec, ...contents, imageLogin: undefined }
    : { ...spec, ...contents };
}

/** Like `withContents`, before admission. Omits the configs of a spec that is too large. */
export function previewContents(
  all: Contents,
  declared: ServiceSpec,
  namespace: string,
): ServiceSpec {
  const isOversized = explainOversized(all, declared, { namespace, user: '' }) !== null;
  return withContents(all, isOversized ? { ...declared, configs: [] } : declared, namespace);
}

/** The variables from the spec's configs, and its files including those from configs. */
function readConfigs(state: Contents, spec: Pick<ServiceSpec, 'configs' | 'files'>) {
  const env: Record<string, string> = {};
  const files = new Map<string, InstanceFile>();
  for (const { name, folder, onChange, ...use } of spec.configs) {
    const { data } = (state.resource('Config', name)?.spec ?? { data: {} }) as ConfigSpec;
    for (const [key, text] of Object.entries(data)) {
      const path = `${folder}/${key}`;
      if (folder !== undefined) files.set(path, { path, text, onChange, ...fileAccessOf(use) });
      else if (VARIABLE_PATTERN.test(key)) env[key] = text;
    }
  }
  for (const file of spec.files) files.set(file.path, file);
  return { env, files: [...files.values()] };
}

/**
 * Explains which limit `withContents` would exceed, or returns null. `user` is a phrase such as
 * `service web`. Each config is small, but a spec can use one hundreds of times (ADR 0021).
 */
export function explainOversized(
  all: Contents,
  spec: Pick<ServiceSpec, 'configs' | 'env' | 'files' | 'secrets'>,
  { namespace, user }: { readonly namespace: string; readonly user: string },
): string | null {
  const state = contentsFor(all, namespace);
  const { env: fromConfigs, files } = readConfigs(state, spec);
  const env = Object.entries({ ...fromConfigs, ...spec.env });
  const explain = (amount: string, advice = 'put large or numerous files into an artifact') =>
    `${user} would have more than ${amount}, including its configs; ${advice}`;
  const asFiles = 'give a config a folder, so that its values become files';
  const [long] = env.find(([, text]) => text.length > limits.envValueBytes) ?? [];
  if (long) return explain(`${limits.envValueBytes} characters in the variable ${long}`, asFiles);
  if (env.length > limits.envEntries) return explain(`${limits.envEntries} variables`, asFiles);
  if (files.length > limits.instanceFiles) return explain(`${limits.instanceFiles} files`);

  let bytes = jsonSizeOf({ ...spec, env: null, files: null, sitePatches: null });
  for (const { name } of spec.secrets)
    bytes += Math.max(0, ...providersOf(state, name).map((one) => one.spec.text.length));
  let templates = 0;
  for (const [name, text] of [...env, ...files.map(({ path, text }) => [path, text] as const)]) {
    if (bytes > limits.completeSpecBytes) break;
    bytes += jsonSizeOf([name, text]);
    templates += countTemplates(text);
  }
  if (bytes > limits.completeSpecBytes)
    return explain(`${limits.completeSpecBytes} bytes of settings and secrets`);
  return templates > limits.specTemplates ? explain(`${limits.specTemplates} templates`) : null;
}

/**
 * The spec fields that refer to secrets or artifacts by name. A cluster that received them would
 * try to resolve the names against its own resources.
 */
const NAMING_FIELDS = ['artifacts', 'imageLogin', ...Object.keys(WITHOUT_BOOT_FILES)];

function withoutNames(variant: Variant): Variant {
  const kept = { ...variant };
  for (const field of NAMING_FIELDS) delete kept[field];
  return kept;
}

function blobsOf(state: Contents, spec: ServiceSpec): ServiceSpec['blobs'] {
  const blobs = plainSpecsOf(spec).flatMap((plain) =>
    artifactsOf(plain).flatMap(({ isSeed, name, path, ...use }) => {
      const present = artifactNamed(state, name);
      const options = { ...variantOf(plain), ...fileAccessOf(use), ...(isSeed && { isSeed }) };
      return present ? { name, path, ...present, ...options } : [];
    }),
  );
  return blobs.length === 0 ? undefined : blobs;
}

/**
 * Removes the artifacts that their owners no longer share. `spec` must already include its
 * contents.
 */
export function withoutUnshared(all: Contents, spec: ServiceSpec): ServiceSpec {
  const { blobs = [], namespace = DEFAULT_NAMESPACE } = spec;
  const usable = contentsFor(all, namespace);
  const kept = blobs.filter(
    ({ name }) => namespaceOf(name) === namespace || usable.resource('Artifact', name),
  );
  if (kept.length === blobs.length) return spec;
  return { ...spec, blobs: kept.length === 0 ? undefined : kept };
}

function variantOf({ variant }: PlainSpec): Pick<PlainSpec, 'variant'> {
  return variant === undefined ? {} : { variant };
}

/**
 * Returns undefined if the spec is the same at every site. `fromConfigs` and `files` are what the
 * spec has once its configs are filled in.
 */
function siteTableOf(
  state: Contents,
  spec: ServiceSpec,
  fromConfigs: Readonly<Record<string, string>>,
  files: ServiceSpec['files'],
): SiteTable | undefined {
  const uses = secretUsesOf(spec);
  const values = siteInputsOf({ env: { ...fromConfigs, ...spec.env }, files });
  const secrets = [...new Set(uses.map(({ name }) => name))];
  const differsBySite = (name: string) =>
    providersOf(state, name).some(({ spec: { site, sites } }) => (site ?? sites) !== undefined);
  const patches = spec.sitePatches && patchesByPath(spec.sitePatches);
  // The table has the keys of each secret, against which templates are checked.
  const needsTable = patches || values.length > 0 || uses.some(({ templates }) => templates);
  if (!needsTable && !secrets.some(differsBySite)) return undefined;
  // One input above the limit is enough to make every site skip the spec.
  const kept = values.slice(0, valueLimits.inputs + 1);
  const inputs = [...kept, ...secrets.map((name) => `secrets.${name}`)];
  const configVariables = Object.keys(fromConfigs).filter((key) => !Object.hasOwn(spec.env, key));
  const resolver = new SiteResolver(state);
  const rowOf = (path: string) => [
    ...resolver.rowOf(path, inputs),
    ...(patches ? [patches.get(path) ?? null] : []),
  ];
  const head = { inputs: patches ? [...inputs, PATCH_INPUT] : inputs, uses, configVariables };
  return createTable(head, new Map(resolver.paths.map((path) => [path, rowOf(path)])));
}

function secretUsesOf(spec: ServiceSpec): SecretUse[] {
  // Nodes do not get the certificates of routes (https/key-only-where-opened).
  const publish = spec.publish.filter((entry) => !isRoute(entry));
  return [
    ...spec.secrets.map((use) => ({ ...use, isImageLogin: false })),
    ...plainSpecsOf(spec).flatMap((plain) => {
      const name = imageLoginOf(plain);
      // Sites get a pinned image from their parent, so they need no login.
      if (name === undefined || ('imageDigest' in plain && plain.imageDigest)) return [];
      return { name, onChange: 'none', isImageLogin: true, ...variantOf(plain) } as const;
    }),
    ...certificatesOf({ publish }).map((name) => {
      const ports = publish.filter(({ certificate }) => certificate === name);
      const hosts = ports.flatMap(({ host }) => host ?? []);
      return { name, hosts, onChange: 'none', isImageLogin: false } as const;
    }),
  ];
}

function sealedSecretsOf(state: Contents, spec: ServiceSpec): ServiceSpec['sealed'] {
  const found = secretUsesOf(spec).flatMap((use) => {
    const secret = secretNamed(state, use.name);
    return secret ? { used: { ...use, digest: secret.digest }, text: secret.text } : [];
  });
  if (found.length === 0) return undefined;
  return { used: found.map(({ used }) => used), texts: found.map(({ text }) => text) };
}

function artifactNamed(state: Contents, name: string): BlobReference | undefined {
  const spec = state.resource('Artifact', name)?.spec as BlobReference | undefined;
  return spec && contentsOf(spec);
}

/** The Secrets that a service gets under this name: the default, and those for certain sites. */
export function providersOf(
  state: ResourceLister,
  name: string,
): readonly { readonly name: string; readonly spec: SealedSecretSpec }[] {
  return findProviders(state, name) as readonly { name: string; spec: SealedSecretSpec }[];
}

export function secretNamed(state: Contents, name: string): SealedSecretSpec | undefined {
  return state.resource('Secret', name)?.spec as SealedSecretSpec | undefined;
}

/**
 * Builds the error message for missing resources. `user` describes what needs them, such as
 * `service web`, and `missing` comes from `missingContents`.
 */
export function explainMissing(user: string, missing: readonly string[]): string {
  const lacksArtifact = missing.some((one) => one.startsWith('artifact '));
  const isForeign = missing.some((one) => / shared ?with/i.test(one));
  const sending = lacksArtifact ? '; upload an artifact with tendril artifact put NAME PATH' : '';
  const advice = isForeign ? '; check the name, and ask its owner to share it' : sending;
  const problem = isForeign ? 'does not exist or is not shared' : 'does not exist';
  return `${user} uses something that ${problem}: ${missing.join(', ')}${advice}`;
}
