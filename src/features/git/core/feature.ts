/**
 * Applies, deletes and shows Git sources.
 *
 *  - git/no-borrowed-rights: Only a sender who could create a token for a user can make a source
 *    act as that user. Suspending and deleting start nothing, so they are exempt.
 */
import { hasAllRightsOf, isAllowed, ownUserOf } from '../../../core/access/principal.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import { must } from '../../../core/base/assert.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import type { ResourceRules } from '../../../core/kinds/kind.ts';
import { KindRecords } from '../../../core/kinds/records.ts';
import { withRelativeNames } from '../../../core/kinds/references.ts';
import { accessIndexOf } from '../../../core/orchestrator/access/access-state.ts';
import type { OrchestratorFeature } from '../../../core/orchestrator/feature.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import { explainLostAuthority } from './authority.ts';
import { findDrift } from './drift.ts';
import { gitLimits } from './limits.ts';
import { GIT_SOURCE_KIND, type GitSourceSpec, type GitSourceView } from './schema.ts';
import { findSource, type GitSource, GitStatusTable } from './state.ts';

const records = new KindRecords(GIT_SOURCE_KIND, gitLimits.gitSources);

const rules: ResourceRules<GitSourceSpec> = {
  refuseSender(state, sender, name, spec) {
    if (!spec || isEqual(spec, { ...findSource(state, name)?.spec, suspend: true })) return null;
    const refuse = (lacking: string) =>
      ({ code: 'forbidden', what: `${sender.name} lacks ${lacking}`, details: [] }) as const;
    const { credentials, user, webhookSecret } = spec;
    if ((credentials ?? webhookSecret) && !isAllowed(sender, 'secrets.read', scopeOfName(name)))
      return refuse('the permission secrets.read');
    if (user === ownUserOf(sender)) return null;
    if (!isAllowed(sender, 'users.write'))
      return refuse('the permission users.write, so spec.user cannot be another user');
    const { grants } = accessIndexOf(state).principalOf({ name: user, level: 0 });
    return hasAllRightsOf(sender, { name: user, grants })
      ? null
      : refuse(`permissions that ${user} has`);
  },

  apply(state, declaration, atMs, changes) {
    const { name, spec } = declaration;
    const userCreatedAtMs = state.resource('User', spec.user)?.createdAtMs;
    if (userCreatedAtMs === undefined)
      return refuseRequest('not_found', `user ${spec.user}; create it with tendril user create`);
    const table = state.part(GitStatusTable);
    const current = table.statuses.get(name);
    const result = records.check(state, declaration);
    if (result && !result.ok) return result;
    const tokenId = spec.suspend ? undefined : declaration.tokenId;
    // Applying the same spec renews a source that has a token, but never binds one that has none.
    const keepsToken = current?.tokenId === undefined || current.tokenId === tokenId;
    if (result && keepsToken && current?.userCreatedAtMs === userCreatedAtMs) return result;
    const max = gitLimits.gitSourcesPerNamespace;
    const own = [...table.statuses.keys()].filter((one) => namespaceOf(one) === namespaceOf(name));
    if (!current && own.length >= max)
      return refuseRequest('limit_reached', `a namespace can have at most ${max} gitsources`);
    table.lastRevision += 1;
    table.statuses.set(name, {
      revision: table.lastRevision,
      userCreatedAtMs,
      tokenId,
      applied: current?.applied,
    });
    return records.store(state, declaration, atMs, changes);
  },

  delete(state, name, _atMs, changes) {
    state.part(GitStatusTable).statuses.delete(name);
    return records.remove(state, name, changes);
  },

  view({ createdAtMs, labels, name, updatedAtMs }, { nowMs, state }): GitSourceView {
    const source = must(findSource(state, name), `the status of ${name}`);
    const drift = findDrift(state, source);
    const lost = explainLostAuthority(state, source, nowMs);
    const problem = lost ? { reason: lost } : source.problem;
    const token = source.tokenId ? state.tokens.get(source.tokenId) : undefined;
    return {
      name,
      labels,
      createdAtMs,
      updatedAtMs,
      state: stateOf({ ...source, problem }, drift),
      reason: problem?.reason ?? drift?.reason ?? '',
      drift: drift?.reason ?? '',
      commit: source.applied?.commit,
      version: source.applied?.version,
      token: token && { id: token.id, expiresAtMs: token.expiresAtMs },
      spec: withRelativeNames(GIT_SOURCE_KIND, source.spec, namespaceOf(name)),
    };
  },
};

function stateOf(
  { applied, problem, revision, spec }: GitSource,
  drift: ReturnType<typeof findDrift>,
): GitSourceView['state'] {
  if (spec.suspend) return 'suspended';
  if (problem) return 'failed';
  if (applied?.revision !== revision) return 'pending';
  if (!drift) return 'synced';
  return drift.isRolledBack ? 'rolled-back' : 'drifted';
}

export const gitSources: OrchestratorFeature = { rules: { GitSource: rules }, commands: {} };
