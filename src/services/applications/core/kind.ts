import { isAllowed } from '../../../core/access/principal.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import { assert, must } from '../../../core/base/assert.ts';
import { namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import {
  type Declaration,
  formatLabels,
  type Resource,
  type ResourceKind,
} from '../../../core/kinds/kind.ts';
import { describeOrigin } from '../../../core/kinds/service/columns.ts';
import type { ApplyApplication, MemberRequest } from '../../../core/model/application-requests.ts';
import { APPLICATION_LABEL } from '../../../core/model/spec/membership.ts';
import { previewContents } from '../../reconcile/core/contents.ts';
import { resourcesWith } from '../../values/core/resolver.ts';
import { warnOfLackingSites } from '../../values/core/skipped-sites.ts';
import { isServiceMember } from './member-requests.ts';
import { APPLICATION_KIND } from './records.ts';
import { type ApplicationSpec, applicationSchema, memberKindOf } from './schema.ts';
import { resolveMembers } from './scoped-names.ts';
import { type ApplicationView, applicationViewSchema } from './view-schema.ts';
import { applicationView, compareMembers, previewMembers } from './views.ts';

export const applicationKind: ResourceKind<ApplicationSpec, ApplicationView> = {
  kind: APPLICATION_KIND,
  since: 1,
  singular: 'application',
  plural: 'applications',
  short: ['app', 'apps'],
  // Each member also needs the permission of its own kind.
  permissions: { read: 'services.read', write: 'services.write' },
  isNamespaced: true,
  summary: 'services, tasks, configs, secrets and artifacts that are released together',
  schema: applicationSchema,
  viewSchema: applicationViewSchema,
  columns: [
    { head: 'STATE', value: ({ phase }) => ({ state: phase }) },
    { head: 'READY', value: describeReady },
    { head: 'FROM', isNeededBy: ({ owner }) => owner === 'parent', value: describeOrigin },
    { head: 'VERSION', value: ({ version }) => String(version) },
    { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
    { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
    { head: 'REASON', value: ({ reason }) => ({ reason }) },
  ],
  resolveMembers,
  seal(declaration, cipher) {
    const resources = declaration.spec.resources.map((member) => {
      const sealed = memberKindOf(member).seal?.(declarationOf(member), cipher);
      return sealed ? { ...member, spec: sealed.spec } : member;
    });
    return { ...declaration, spec: { ...declaration.spec, resources } };
  },
  applyRequest,
  deleteRequest: (name) => ({ type: 'deleteApplication', name }),
  views: (context) =>
    context.state.resourcesOf(APPLICATION_KIND).map((record) => applicationView(record, context)),
  view(name, context) {
    const record = context.state.resource(APPLICATION_KIND, name);
    return record ? applicationView(record, context) : null;
  },
  briefView: (view) => ({ ...view, versions: [], spec: { ...view.spec, resources: [] } }),
  visibleView(view, principal) {
    const mayRead = (member: { readonly kind: string }) =>
      isAllowed(principal, memberKindOf(member).permissions.read, scopeOfName(view.name));
    const versions = view.versions.map((one) => ({ ...one, changes: one.changes.filter(mayRead) }));
    const resources = view.spec.resources.filter(mayRead);
    return { ...view, versions, spec: { ...view.spec, resources } };
  },
  preview: (declaration, context) => previewMembers(applyRequest(declaration), context),
  compareMembers,
  warning(declaration, { state }) {
    const { members, name } = applyRequest(declaration);
    const contents = resourcesWith(state, members);
    const skipped = members
      .filter(isServiceMember)
      .map(({ spec }) =>
        warnOfLackingSites(state, previewContents(contents, spec, namespaceOf(name))),
      );
    const warnings = new Set([...skipped, declaration.spec.warning]);
    return [...warnings].filter(Boolean).join('; ') || null;
  },
};

function declarationOf({ metadata: { labels, name }, spec }: Resource): Declaration {
  return { name, labels, spec };
}

function applyRequest({ labels, name, spec }: Declaration<ApplicationSpec>): ApplyApplication {
  assert(spec.source === undefined, 'the API has converted the source');
  const application = { name: shortName(name), ...(spec.spread && { isSpread: true as const }) };
  const members = spec.resources.map((member): MemberRequest => {
    const own = { ...member.metadata.labels, [APPLICATION_LABEL]: application.name };
    const request = memberKindOf(member).applyRequest({ ...declarationOf(member), labels: own });
    if (request.type === 'applyService')
      return { ...request, spec: { ...request.spec, application } };
    return must(request.type === 'applyResource' ? request : null, 'the request of a member');
  });
  const { commit, project, spread: isSpread } = spec;
  return { type: 'applyApplication', name, labels, isSpread, members, project, commit };
}

/** How many sites serve their release, or else how many services have all of their instances. */
function describeReady({ services, sites }: ApplicationView): string {
  if (sites) return `${sites.ready}/${sites.wanted} sites`;
  const listed = services.filter(({ isRemoved }) => !isRemoved);
  const ready = listed.filter(({ running, wanted }) => running >= wanted && running > 0);
  return `${ready.length}/${listed.length}`;
}
