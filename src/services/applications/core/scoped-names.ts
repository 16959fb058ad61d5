/**
 * Names within an application. The member `db` of `shop` is called `shop-db`, so that two
 * applications can each have a `db`. A name that already has the prefix keeps it, so the output of
 * `get -o yaml` can be applied again.
 */
import { NAME_PATTERN } from '../../../core/base/ids.ts';
import { fullName, namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import { mapReferences } from '../../../core/kinds/references.ts';
import { fullNameOf } from '../../../core/model/names.ts';
import { explainUnfitForWaves } from '../../../core/model/rollouts/policy.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { type Finding, formatPath } from '../../../core/model/validation.ts';
import { type ApplicationSpec, MEMBER_KINDS } from './schema.ts';

/** Returns the name of a member. Neither argument has a namespace. */
export function scopeName(application: string, member: string): string {
  return member.startsWith(`${application}-`) ? member : `${application}-${member}`;
}

/** Fields of configs and secrets that concern the whole fleet. */
const FLEET_FIELDS = ['nodes', 'provides', 'site', 'sites'];

/** Whether an application can own the resource. */
export function canBeMember({ kind, spec }: Resource): boolean {
  return MEMBER_KINDS.some((one) => one.kind === kind) && !findFleetField({ kind, spec });
}

function findFleetField({ kind, spec }: Pick<Resource, 'kind' | 'spec'>): string | undefined {
  if (kind !== 'Config' && kind !== 'Secret') return undefined;
  return FLEET_FIELDS.find((field) => Reflect.get(Object(spec), field) !== undefined);
}

/** Implements `ResourceKind.resolveMembers`. The members come back in a canonical order. */
export function resolveMembers(
  application: Resource<ApplicationSpec>,
  resolve: (member: Resource) => Result<Resource, readonly Finding[]>,
): Result<Resource<ApplicationSpec>, readonly Finding[]> {
  const { metadata, spec } = application;
  const names = new MemberNames(metadata.name, spec.resources);
  const findings: Finding[] = [];
  const members = new Map<string, Resource>();
  for (const [index, written] of spec.resources.entries()) {
    const refuse = (inMember: Finding['path'], message: string) => {
      const path = ['spec', 'resources', index, ...inMember];
      findings.push({ path, field: formatPath(path), message });
    };
    const scoped = names.scope(withSharedSettings(written, spec));
    const { name } = scoped.metadata;
    const field = findFleetField(written);
    const member = resolve(scoped);
    const unfit = findRolloutProblem(written, spec);
    if (namespaceOf(name) !== names.namespace)
      refuse(['metadata'], `a member must be in its application's namespace, ${names.namespace}`);
    else if (!NAME_PATTERN.test(shortName(name)))
      refuse(['metadata', 'name'], `the name ${shortName(name)} is too long; shorten either part`);
    else if (members.has(`${written.kind}/${name}`))
      refuse(['metadata', 'name'], `another ${written.kind} is already called ${name}`);
    else if (spec.source && written.kind !== 'Artifact')
      refuse(['kind'], 'an application with a source lists only artifacts');
    else if (field)
      refuse(['spec', field], 'concerns the whole fleet; declare it outside the application');
    else if (unfit) refuse(['spec'], unfit);
    else if (member.ok) members.set(`${written.kind}/${name}`, member.value);
    else for (const { message, path } of member.error) refuse(path, message);
  }
  if (findings.length > 0) return refused(findings);
  const rankOf = ({ kind }: Resource) => MEMBER_KINDS.findIndex((one) => one.kind === kind);
  const resources = [...members.values()].sort(
    (a, b) => rankOf(a) - rankOf(b) || (a.metadata.name < b.metadata.name ? -1 : 1),
  );
  return ok({ ...application, spec: { ...spec, resources } });
}

function withSharedSettings(member: Resource, { backup, rollout }: ApplicationSpec): Resource {
  if (member.kind !== 'Service') return member;
  const spec = member.spec as ServiceSpec; // parsed with the schema of its kind
  const own = spec.backup;
  const areBothSettings = typeof backup === 'object' && typeof own === 'object';
  const shared = backup && { backup: areBothSettings ? { ...backup, ...own } : (own ?? backup) };
  return { ...member, spec: { ...(rollout && { rollout }), ...spec, ...shared } };
}

function findRolloutProblem({ kind, spec }: Resource, { rollout }: ApplicationSpec): string | null {
  return rollout && kind === 'Service' ? explainUnfitForWaves(spec as ServiceSpec) : null;
}

class MemberNames {
  readonly namespace: string;
  readonly #application: string;
  /** The final names of the members, as `config/shop-settings`. */
  readonly #members: ReadonlySet<string>;

  constructor(application: string, members: readonly Resource[]) {
    this.namespace = namespaceOf(application);
    this.#application = shortName(application);
    this.#members = new Set(
      members.map(({ kind, metadata }) => `${kind.toLowerCase()}/${this.#nameOf(metadata.name)}`),
    );
  }

  /** Renames the member, and its references to other members. */
  scope(member: Resource): Resource {
    const { kind, metadata } = member;
    const written = fullNameOf(metadata, this.namespace);
    const name = fullName(this.#nameOf(written), namespaceOf(written));
    // The cast is safe: the spec was parsed with the schema of its kind, and a task shares the
    // fields that are renamed.
    const isProgram = kind === 'Service' || kind === 'Task';
    const own = isProgram ? this.#scopeProgram(member.spec as ServiceSpec) : member.spec;
    const spec = mapReferences(kind, own, (one) => this.#refer(one.named, one.name));
    return { ...member, metadata: { name, labels: metadata.labels }, spec };
  }

  #nameOf(written: string): string {
    return scopeName(this.#application, shortName(written));
  }

  /** A name with a namespace never means a member, so `db.default` reaches a `db` outside. */
  #refer(kind: string, name: string): string {
    const scoped = this.#nameOf(name);
    return name === shortName(name) && this.#members.has(`${kind}/${scoped}`) ? scoped : name;
  }

  #scopeProgram(spec: ServiceSpec): ServiceSpec {
    const refer = (name: string) => this.#refer('service', name);
    const scoped = {
      ...spec,
      // The program still reaches the service under the name that its manifest uses.
      uses: spec.uses.map((use) =>
        refer(use.service) === use.service ? use : { ...use, names: [use.service, ...use.names] },
      ),
      volumes: spec.volumes.map((one) =>
        one.owner && one.owner !== this.#application ? { ...one, owner: refer(one.owner) } : one,
      ),
      ...(spec.dependsOn && {
        dependsOn: spec.dependsOn.map((one) => ({ ...one, service: refer(one.service) })),
      }),
    };
    return scoped.runtime === 'container' && scoped.networkOf
      ? { ...scoped, networkOf: refer(scoped.networkOf) }
      : scoped;
  }
}
