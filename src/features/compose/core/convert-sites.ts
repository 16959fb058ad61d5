/**
 * Converts a per-site project for its sites, when it is applied and when values change (ADR 0023).
 * The generators yield each conversion as a job, which the caller runs elsewhere. They read
 * the state only before their first yield.
 */
import type { Permission } from '../../../core/access/permissions.ts';
import { must } from '../../../core/base/assert.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { fullName, namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import { formatLabels, type Resource } from '../../../core/kinds/kind.ts';
import { resolveNames } from '../../../core/kinds/resolve-names.ts';
import type {
  MemberRequest,
  ReleaseConversion,
  StoreSitePatches,
} from '../../../core/model/application-requests.ts';
import type { ErrorDetail } from '../../../core/model/errors.ts';
import { jsonSizeOf } from '../../../core/model/messages/json-size.ts';
import type { SecretCipher } from '../../../core/model/spec/secrets.ts';
import { API_VERSION } from '../../../core/model/spec/service.ts';
import type { SitePatch } from '../../../core/model/spec/site-table-schema.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { conversionOf } from '../../../services/applications/core/earlier-conversions.ts';
import { applicationKind } from '../../../services/applications/core/kind.ts';
import { applicationLimits } from '../../../services/applications/core/limits.ts';
import {
  isServiceMember,
  kindOfMember,
  partsOf,
} from '../../../services/applications/core/member-requests.ts';
import { withAdditions } from '../../../services/applications/core/project-additions.ts';
import type { ProjectSource } from '../../../services/applications/core/project-source.ts';
import { historyOf, readMembers } from '../../../services/applications/core/records.ts';
import type { ApplicationSpec } from '../../../services/applications/core/schema.ts';
import {
  findStaleSites,
  SiteConditions,
} from '../../../services/applications/core/site-conversions.ts';
import { providersOf } from '../../../services/reconcile/core/contents.ts';
import type { ResourceLister } from '../../../services/values/core/resolver.ts';
import { EXCLUDED_PATCH, listPatches } from '../../../services/values/core/site-patches.ts';
import type { ConversionSteps, ConvertedManifest, ConvertedProject } from './conversion-job.ts';
import { findOrigin, type SpecPath } from './draft.ts';
import { composeLimits } from './limits.ts';
import {
  type ConvertedMembers,
  checkConversion,
  findPatches,
} from './site-results/compare-sites.ts';
import {
  type KnownResult,
  KnownResults,
  keyOfValues,
  type RecentResults,
  type SiteResult,
  type SiteValues,
} from './site-results/known-results.ts';

type Checked<Value> = Result<Value, readonly ErrorDetail[]>;

/** What `StoredProject.text` contains. */
interface SealedProject {
  readonly source: ProjectSource;
  /** The keys that the providers of `source.secret` had when the project was applied. */
  readonly secretKeys: readonly string[];
}

interface SiteConversion extends ConvertedMembers {
  readonly spec: ApplicationSpec;
  readonly unset: ConvertedProject['unset'];
}

const TOO_DIFFERENT = refuseWith(
  `the sites differ in more than ${applicationLimits.projectPatchesLength} bytes; use fewer variables in large files`,
);

/** Converts one version of a project. Without base members, the first valid result becomes them. */
class SiteConverter {
  base: readonly MemberRequest[] | undefined;
  baseSpec: ApplicationSpec | undefined;
  /** By path. Null for a site that the project does not select. */
  readonly results = new Map<string, Checked<SiteResult> | null>();
  readonly known = new KnownResults();
  /** From an earlier converter with the same project, conditions and base. */
  earlier: KnownResults | undefined;
  /** The variables and values from which `base` was converted. */
  baseValues: string | undefined;
  readonly #name: string;
  readonly #project: SealedProject;
  readonly #conditions: SiteConditions;
  readonly #cipher: SecretCipher;
  /** The distinct patches that the application will store, each after the name of its service. */
  readonly #stored = new Set<string>();
  #storedLength = 0;

  constructor(
    name: string,
    project: SealedProject,
    conditions: SiteConditions,
    cipher: SecretCipher,
  ) {
    this.#name = name;
    this.#project = project;
    this.#conditions = conditions;
    this.#cipher = cipher;
  }

  /** Compares with `base` from now on. The sites other than `replaced` keep their patches. */
  continueFrom(
    base: readonly MemberRequest[],
    patches: ReleaseConversion['patches'],
    replaced: ReadonlySet<string>,
  ): void {
    this.base = base;
    for (const [name, own] of Object.entries(patches))
      for (const { patch, paths } of own)
        if (paths.some((path) => !replaced.has(path))) this.#reserve(new Map([[name, patch]]));
  }

  *convertSite(path: string): ConversionSteps<void> {
    const values = this.#conditions.valuesAt(path);
    this.results.set(path, values && (yield* this.resultFor(values)));
  }

  *resultFor(values: SiteValues): ConversionSteps<Checked<SiteResult>> {
    const known = this.known.find(values);
    if (known) return known.result;
    if (this.known.bytes > composeLimits.composeSiteResultsBytes)
      return refuseWith('the results for the other sites are too large; use fewer variables');
    const earlier = this.earlier?.find(values);
    // Whether a site's patches fit depends on the other sites.
    const { names, result: own } =
      earlier && earlier.result !== TOO_DIFFERENT ? earlier : yield* this.#convert(values);
    const result = !own.ok || this.#reserve(own.value.patches) ? own : TOO_DIFFERENT;
    this.known.add(values, { names, result });
    return result;
  }

  *#convert(values: SiteValues, needsOrigins = false): ConversionSteps<KnownResult> {
    const { secretKeys: keys, source } = this.#project;
    const namespace = namespaceOf(this.#name);
    // With its namespace, the name cannot mean a member of the application.
    const secret = source.secret ? { name: `${source.secret}.${namespace}`, keys } : undefined;
    const variables = { secret, site: values };
    const { outcome, used: names } = yield { source, variables, needsOrigins };
    if (!outcome.ok) return { names, result: outcome };
    const converted = this.#toMembers(outcome.value);
    const result = converted.ok ? this.#compare(converted.value) : converted;
    if (result.ok) this.baseValues ??= JSON.stringify([names, keyOfValues(names, values)]);
    // Only an error needs the line of each field.
    return result.ok || needsOrigins ? { names, result } : yield* this.#convert(values, true);
  }

  #toMembers(project: ConvertedProject): Checked<SiteConversion> {
    const [name, namespace] = [this.#name, namespaceOf(this.#name)];
    const { isSpread, manifests, unset } = project;
    if (project.name !== shortName(name))
      return refuseWith(`the project ${project.name} is not the application ${name}`);
    if (manifests.length > applicationLimits.applicationMembers)
      return refuseWith(
        `the project has more than ${applicationLimits.applicationMembers} members`,
      );
    const { additions } = this.#project.source;
    const resources = manifests.map(({ resource }) =>
      additions ? withAdditions(resource, additions) : resource,
    );
    const written = { spread: isSpread, resources };
    const header = { apiVersion: API_VERSION, kind: applicationKind.kind };
    const validated = new Map(manifests.map(({ resource }) => [idOf(resource), resource.spec]));
    const resolved = resolveNames(
      { ...header, metadata: { name, labels: {} }, spec: written },
      namespace,
      (member) => isEqual(member.spec, validated.get(idOf(member))),
    );
    if (!resolved.ok)
      return refused(
        resolved.error.map(({ field, message, path: [, , index, , ...path] }) => {
          const place = findPlace(manifests[Number(index)], path) ?? { field };
          return { ...place, message };
        }),
      );
    // The casts are safe: resolving keeps the kind, whose request consists of its members.
    const declaration = { name, labels: {}, spec: resolved.value.spec as ApplicationSpec };
    const sealed = must(applicationKind.seal?.(declaration, this.#cipher), 'a sealed application');
    const members = partsOf(applicationKind.applyRequest(sealed)) as MemberRequest[];
    const placeOf: SiteConversion['placeOf'] = (member, path) => {
      const isOwn = ({ kind, metadata }: Resource) =>
        kind === kindOfMember(member) && metadata.name === shortName(member.name);
      const manifest = manifests.find(({ resource }) => isOwn(resource));
      return findPlace(manifest, path) ?? { field: '' };
    };
    return ok({ members, placeOf, spec: declaration.spec, unset });
  }

  #compare(site: SiteConversion): Checked<SiteResult> {
    const problems = checkConversion(site, this.#conditions);
    if (problems.length > 0) return refused(problems);
    if (!this.base) [this.base, this.baseSpec] = [site.members, site.spec];
    const patches = findPatches(this.base, site, this.#conditions);
    return patches.ok ? ok({ patches: patches.value, unset: site.unset }) : patches;
  }

  /** Counts the patches against their limit, unless they would exceed it. */
  #reserve(patches: ReadonlyMap<string, string>): boolean {
    const added = [...patches].map((one) => one.join(' ')).filter((one) => !this.#stored.has(one));
    const length = added.reduce((sum, one) => sum + jsonSizeOf(one), this.#storedLength);
    if (length > applicationLimits.projectPatchesLength) return false;
    for (const one of added) this.#stored.add(one);
    this.#storedLength = length;
    return true;
  }

  /** The results in the form in which they are stored. */
  get stored(): Pick<StoreSitePatches, 'converted' | 'patches'> {
    const results = [...this.results];
    const patches = must(this.base, 'base members')
      .filter(isServiceMember)
      .map(({ name }) => {
        const own = results.map(([path, result]) => [path, patchOf(name, result)] as const);
        return [name, listPatches(new Map(own))];
      });
    const converted = results.map(([path]) => [path, this.#conditions.digestOf(path)]);
    return { converted: Object.fromEntries(converted), patches: Object.fromEntries(patches) };
  }
}

function idOf({ kind, metadata }: Resource): string {
  return `${kind}/${shortName(metadata.name)}`;
}

function findPlace(manifest: ConvertedManifest | undefined, path: SpecPath) {
  return manifest && (findOrigin(path, (key) => manifest.origins?.[key]) ?? manifest.place);
}

function refuseWith(message: string, field = ''): Checked<never> {
  return refused([{ field, message }]);
}

function patchOf(service: string, result: Checked<SiteResult> | null): string {
  if (result === null) return EXCLUDED_PATCH;
  if (result.ok) return must(result.value.patches.get(service), `the patch of ${service}`);
  const problem = `cannot run the project: ${formatProblem(must(result.error[0], 'an error'))}`;
  return JSON.stringify({
    problem: problem.slice(0, composeLimits.composeProblemLength),
  } satisfies SitePatch);
}

function formatProblem({ field, file, line, message }: ErrorDetail): string {
  return [file && `${file}:${line}`, field, message].filter(Boolean).join(': ');
}

export interface ExpansionContext {
  readonly state: OrchestratorState;
  /** The resources as they will be once the manifests of the same request have been applied. */
  readonly resources: ResourceLister;
  readonly cipher: SecretCipher;
  /** The host permissions of the user in the application's namespace. */
  readonly hostPermissions: readonly Permission[];
  /** Provides the results of the previous expansion, and receives those of this one. */
  readonly recent?: RecentResults;
}

/**
 * Replaces the source in an application's spec with its members and their patches. Fails only if no
 * selected site can run the project; the other problems are stored for their sites.
 */
export function* expandProject(
  { metadata: { name }, spec }: Resource<ApplicationSpec>,
  { cipher, hostPermissions, recent, resources, state }: ExpansionContext,
): ConversionSteps<Checked<ApplicationSpec>> {
  const source = must(spec.source, 'a source');
  const { labels, secret } = source;
  const providers = secret ? providersOf(resources, fullName(secret, namespaceOf(name))) : [];
  if (secret && providers.length === 0)
    return refuseWith(
      `the secret ${secret} does not exist in the namespace ${namespaceOf(name)}; apply it first`,
      'x-tendril.secret',
    );
  const secretKeys = [...new Set(providers.flatMap((one) => Object.keys(one.spec.digests)))].sort();
  const conditions = new SiteConditions(state, name, { hostPermissions, labels }, resources);
  const { paths } = conditions;
  const isSelecting = paths.some((path) => conditions.valuesAt(path) !== null);
  const noSites = `no declared Site has the labels ${formatLabels(labels)}`;
  const current = historyOf(state, name).at(-1);
  if (!isSelecting && current && !isEqual(current.project?.labels, labels))
    return refuseWith(
      `${noSites}, so the application would stop everywhere; check them with tendril get sites`,
    );

  const text = JSON.stringify({ source, secretKeys } satisfies SealedProject);
  const digest = cipher.digest(JSON.stringify([name, text]));
  const converter = new SiteConverter(name, { source, secretKeys }, conditions, cipher);
  let inputs: string | undefined;
  for (const path of paths) {
    yield* converter.convertSite(path);
    if (inputs !== undefined || converter.baseValues === undefined) continue;
    // compose/reuse-is-exact: patches are relative to the base, so that is always converted.
    inputs = JSON.stringify([digest, conditions.rules, converter.baseValues]);
    converter.earlier = recent?.find(name, inputs);
  }
  if (inputs !== undefined) recent?.keep(name, inputs, converter.known);
  if (!isSelecting) {
    const defaults = new SiteConditions(state, name, { hostPermissions, labels: {} }, resources);
    const result = yield* converter.resultFor(defaults.valuesAt('') ?? {});
    if (!result.ok) return refused([...result.error, { field: '', message: noSites }]);
  }
  const { baseSpec, results } = converter;
  if (!baseSpec) return refused(listErrors(results));
  const { converted, patches } = converter.stored;
  const members = baseSpec.resources.map((one) => {
    const sitePatches = one.kind === 'Service' && patches[one.metadata.name];
    return sitePatches ? { ...one, spec: { ...Object(one.spec), sitePatches } } : one;
  });
  return ok({
    commit: spec.commit,
    spread: baseSpec.spread,
    resources: [...spec.resources, ...members],
    project: { text: cipher.seal(text), digest, labels, hostPermissions, converted },
    warning: isSelecting ? warnOfUnset(results) : noSites,
  });
}

/** Groups equal findings, and names their sites. The defaults count only if nothing is declared. */
function groupBySite(
  results: SiteConverter['results'],
  findingsOf: (result: Checked<SiteResult>) => readonly ErrorDetail[],
): ErrorDetail[] {
  const groups = new Map<string, { readonly finding: ErrorDetail; readonly sites: string[] }>();
  for (const [path, result] of results)
    for (const finding of result && (path !== '' || results.size === 1) ? findingsOf(result) : []) {
      const key = formatProblem(finding);
      if (!groups.get(key)?.sites.push(path)) groups.set(key, { finding, sites: [path] });
    }
  return [...groups.values()].slice(0, limits.errorDetails).map(({ finding, sites }) => {
    const where = sites.includes('') ? '' : ` (at ${listNames(sites)})`;
    return { ...finding, message: `${finding.message}${where}` };
  });
}

function listErrors(results: SiteConverter['results']): ErrorDetail[] {
  return groupBySite(results, (result) => (result.ok ? [] : result.error));
}

function warnOfUnset(results: SiteConverter['results']): string | undefined {
  const notes = groupBySite(results, (result) =>
    (result.ok ? result.value.unset : []).map(([name, place]) => ({
      ...place,
      message: `the variable ${name} is not set, so its value is empty`,
    })),
  );
  return notes.map(formatProblem).join('; ') || undefined;
}

/**
 * Converts the releases of an application for their stale sites. Null if there are none. The
 * earlier releases that do not fit into one log entry stay stale until the next call.
 */
export function* convertStaleSites(
  state: OrchestratorState,
  name: string,
  cipher: SecretCipher,
): ConversionSteps<{ request: StoreSitePatches; warning: string | undefined } | null> {
  const stale = findStaleSites(state, name);
  const known = stale.map(({ entry }) => conversionOf(state, name, entry).patches);
  const conversions: ReleaseConversion[] = [];
  let warning: string | undefined;
  for (const [at, { conditions, entry, paths }] of stale.entries()) {
    if (jsonSizeOf(conversions) > applicationLimits.projectPatchesLength) break;
    const { createdAtMs, project, version } = entry;
    // The cast is safe, because `expandProject` has sealed the text.
    const sealed = JSON.parse(cipher.open(must(project, 'a project').text)) as SealedProject;
    const converter = new SiteConverter(name, sealed, conditions, cipher);
    const base = readMembers(entry).filter((member) => kindOfMember(member) !== 'Artifact');
    converter.continueFrom(base, known[at] ?? {}, new Set(paths));
    for (const path of paths) yield* converter.convertSite(path);
    conversions.push({ version, createdAtMs, ...converter.stored });
    warning ??= warnOfUnset(converter.results);
  }
  const [current, ...earlier] = conversions;
  if (!current) return null;
  return { request: { type: 'storeSitePatches', name, ...current, earlier }, warning };
}
