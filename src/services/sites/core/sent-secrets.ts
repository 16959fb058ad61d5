/**
 * Remembers the secrets that each site has been assigned, because a stolen card may have any of
 * them (ADR 0016).
 *
 *  - sites/secrets-are-recorded: The entry that assigns a secret to a cluster records its name.
 *  - sites/bounded-sent-secrets: A name that exceeds its namespace's share of the list is recorded
 *    as `*.NAMESPACE`, which stands for all secrets of that namespace (ADR 0021).
 */
import { namespaceOf } from '../../../core/base/namespaces.ts';
import type { SealedSecretSpec } from '../../../core/kinds/secret/schema.ts';
import { siteLimits } from '../../../core/model/sites/limits.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { ChildState, SentSecret } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { rowsBelow } from '../../values/core/site-table.ts';

const WILDCARD_PREFIX = '*.';

/** `level`: how far above this orchestrator the program was declared. */
export function noteSentSecrets(
  state: OrchestratorState,
  member: ChildState,
  spec: ServiceSpec,
  level: number,
): void {
  if (member.record.kind !== 'cluster' || !(spec.sealed ?? spec.siteTable)) return;
  remember(state, member, namesIn(spec, member.record.name), level);
}

/** Call this when nodes no longer get a secret, because any site may have had it. */
export function noteNodeSecret(state: OrchestratorState, id: string, level: number): void {
  for (const member of state.children.values())
    if (member.record.kind === 'cluster') remember(state, member, [withoutKind(id)], level);
}

function remember(
  state: OrchestratorState,
  member: ChildState,
  names: readonly string[],
  level: number,
): void {
  const { sentSecrets: known = [] } = member;
  const missing = new Set(names);
  const wildcards = new Set<string>();
  for (const one of known) {
    if (missing.size === 0) return;
    if (one.level !== level) continue;
    if (isWildcard(one)) wildcards.add(one.name);
    else missing.delete(one.name);
  }
  const fresh = [...missing].filter((name) => !wildcards.has(wildcardOf(name)));
  if (fresh.length === 0) return;
  const counts = new Map<string, number>();
  const count = (name: string) => {
    const total = (counts.get(namespaceOf(name)) ?? 0) + 1;
    counts.set(namespaceOf(name), total);
    return total;
  };
  for (const { name } of known) count(name);
  const share = siteLimits.namespaceSentSecrets / state.children.size;
  const added = fresh.map((name, at) => {
    const fits = count(name) <= share && known.length + at < siteLimits.sentSecrets;
    return { name: fits ? name : wildcardOf(name), level };
  });
  member.sentSecrets = [...withoutRepeats(added), ...known];
}

function wildcardOf(name: string): string {
  return WILDCARD_PREFIX + namespaceOf(name);
}

export function isWildcard({ name }: SentSecret): boolean {
  return name.startsWith(WILDCARD_PREFIX);
}

/** Includes all secrets for nodes, because a site can get those by claiming a label. */
export function listSentSecrets(
  state: OrchestratorState,
  member: ChildState,
  certificates: readonly string[],
): SentSecret[] {
  const ofRoutes = certificates.map((name) => ({ name, level: 0 }));
  const own = state
    .resourcesOf('Secret')
    .flatMap(({ name, spec }) => ((spec as SealedSecretSpec).nodes ? { name, level: 0 } : []));
  const inherited = [...state.parentContents.values()].flatMap(({ id, sealed }) =>
    sealed ? { name: withoutKind(id), level: 1 } : [],
  );
  const all = withoutRepeats([...(member.sentSecrets ?? []), ...own, ...ofRoutes, ...inherited]);
  return all.sort((a, b) => (a.name < b.name ? -1 : 1));
}

function namesIn({ sealed, siteTable }: ServiceSpec, child: string): string[] {
  if (!siteTable) return sealed?.used.map(({ name }) => name) ?? [];
  return [...rowsBelow(siteTable, child).values()].flatMap((row) =>
    row.flatMap((item, column) =>
      item && typeof item !== 'string'
        ? withoutKind(item.source ?? siteTable.inputs[column] ?? '')
        : [],
    ),
  );
}

/** Accepts `secret/db` and `secrets.db`. */
function withoutKind(reference: string): string {
  return reference.replace(/^\w+[./]/, '');
}

function withoutRepeats(secrets: readonly SentSecret[]): SentSecret[] {
  return [...new Map(secrets.map((one) => [`${one.level} ${one.name}`, one])).values()];
}
