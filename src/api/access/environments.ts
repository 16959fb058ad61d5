/**
 * Hides the environment of Compose projects, in which Docker's users keep their passwords.
 *
 *  - access/private-environment: The values in the `env` of a Compose service leave the API only
 *    for users who may read secrets. Others get the names.
 */
import { isAllowed, type Principal } from '../../core/access/principal.ts';
import { scopeOfName } from '../../core/access/scopes.ts';
import { isEqual } from '../../core/base/equal.ts';
import type { ResourceKind } from '../../core/kinds/kind.ts';
import { serviceKind } from '../../core/kinds/service/kind.ts';
import { HIDDEN_ENV, hasPrivateEnv } from '../../core/model/spec/secrets.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { ResourceView } from '../../core/model/views/views.ts';
import { applicationKind } from '../../services/applications/core/kind.ts';
import type {
  ApplicationView,
  MemberChange,
} from '../../services/applications/core/view-schema.ts';

type ApplicationSpecView = ApplicationView['spec'];

/**
 * `key` is that of a service or an application. A viewer's token without a user has `secrets.read`
 * only to list the names of secrets.
 */
export function seesEnvironment(principal: Principal, key: string): boolean {
  const scope = scopeOfName(key);
  if (!isAllowed(principal, 'secrets.read', scope)) return false;
  return principal.identity !== undefined || isAllowed(principal, 'secrets.write', scope);
}

/** A user who can run a program can print the secret anyway (access/no-guess-is-confirmed). */
export function canPrintSecret(principal: Principal, name: string): boolean {
  const scope = scopeOfName(name);
  return (
    isAllowed(principal, 'services.write', scope) || isAllowed(principal, 'tasks.write', scope)
  );
}

/** For the view of a service, or of one of its versions. */
export function visibleService<View extends { readonly spec?: ServiceSpec | undefined }>(
  principal: Principal,
  key: string,
  view: View,
): View {
  if (!view.spec || !hasPrivateEnv(view.spec) || seesEnvironment(principal, key)) return view;
  return { ...view, spec: hideValues(view.spec) };
}

export function visibleApplication(principal: Principal, view: ApplicationView): ApplicationView {
  if (seesEnvironment(principal, view.name)) return view;
  const versions = view.versions.map((one) => ({ ...one, changes: one.changes.map(hideChange) }));
  return { ...view, versions, spec: hideInMembers(view.spec, view.spec) };
}

/** For the spec that a view would have after a change. `present` is the unfiltered view. */
export function visiblePreview(
  principal: Principal,
  kind: ResourceKind,
  { name, spec }: { readonly name: string; readonly spec: unknown },
  present: () => ResourceView | null,
): unknown {
  if ((kind !== serviceKind && kind !== applicationKind) || seesEnvironment(principal, name))
    return spec;
  // The casts are safe, because the views of these kinds have these specs.
  return kind === serviceKind
    ? hideValues(spec as ServiceSpec, present()?.spec as ServiceSpec | undefined)
    : hideInMembers(
        spec as ApplicationSpecView,
        present()?.spec as ApplicationSpecView | undefined,
      );
}

/**
 * If any variable differs from `present`, all are marked. A deployment reveals as much, whereas a
 * mark for each variable would confirm a guess at a single password.
 */
function hideValues(spec: ServiceSpec, present: ServiceSpec = spec): ServiceSpec {
  if (!hasPrivateEnv(spec)) return spec;
  const shown = isEqual(spec.env, present.env) ? HIDDEN_ENV.same : HIDDEN_ENV.changed;
  return { ...spec, env: Object.fromEntries(Object.keys(spec.env).map((name) => [name, shown])) };
}

function hideInMembers(spec: ApplicationSpecView, present?: ApplicationSpecView) {
  const servicesOf = (all: ApplicationSpecView | undefined) =>
    new Map(
      all?.resources
        .filter(({ kind }) => kind === serviceKind.kind)
        .map((one) => [one.metadata.name, one.spec as ServiceSpec]), // the spec of that kind
    );
  const [before, after] = [servicesOf(present), servicesOf(spec)];
  const resources = spec.resources.map((one) => {
    const { name } = one.metadata;
    const own = one.kind === serviceKind.kind && after.get(name);
    return own ? { ...one, spec: hideValues(own, before.get(name)) } : one;
  });
  return { ...spec, resources };
}

function hideChange(change: MemberChange): MemberChange {
  const hide = (value: string | null) => (value === null ? null : HIDDEN_ENV.same);
  const fields = change.fields.map((one) =>
    one.isPrivate ? { ...one, before: hide(one.before), after: hide(one.after) } : one,
  );
  return { ...change, fields };
}
