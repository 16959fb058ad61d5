/**
 * `x-tendril`, which Docker Compose ignores. At the top of a file it says where the application
 * runs. In a service it sets fields of the Tendril spec, after all other fields are converted.
 */

import type { Intent } from '../../../changes/core/intent.ts';
import { toName } from '../../../core/base/ids.ts';
import { nearest } from '../../../core/base/nearest.ts';
import { type ApplicationDraft, isSpecObject, type ManifestDraft, toMemberName } from './draft.ts';
import type { ComposeField } from './field.ts';

/** Where an application runs. */
export interface ApplicationTarget {
  /** The application runs once at every matching site. */
  readonly isPerSite: boolean;
  /** The labels that a node must have, or for a per-site application, a declared Site. */
  readonly labels: Readonly<Record<string, string>>;
  /** For a per-site application: the Secret whose keys are variables. */
  readonly secret: string | undefined;
}

const TOP_FIELDS = [
  'perSite',
  'labels',
  'secret',
  'spread',
  'defaults',
  'backup',
  'rollout',
  'accept',
  'renamedVolumes',
];

/** Reads the top-level extension. `flags` come from the command line, and take precedence. */
export function readTarget(
  root: ComposeField,
  flags: Partial<ApplicationTarget>,
): ApplicationTarget {
  const extension = root.at('x-tendril');
  for (const [name, field] of extension.entries()) {
    if (TOP_FIELDS.includes(name)) continue;
    const similar = nearest(name, TOP_FIELDS);
    field.refuse(
      `unknown field; ${similar ? `did you mean ${similar}?` : `valid fields: ${TOP_FIELDS.join(', ')}`}`,
    );
  }
  const isPerSite = flags.isPerSite ?? extension.at('perSite').flag() ?? false;
  const secret = extension.at('secret').word();
  if (secret !== undefined && !isPerSite)
    extension.at('secret').refuse('needs --per-site; without it, use secrets with external: true');
  return { isPerSite, labels: { ...extension.at('labels').texts(), ...flags.labels }, secret };
}

export function readIntent({ name, root, services }: ApplicationDraft): Intent {
  const accept = root.at('x-tendril').at('accept').words();
  const toVolume = (written: string) => written.split('/').map(toName).join('/');
  const renames = Object.entries(root.at('x-tendril').at('renamedVolumes').texts() ?? {});
  const inactive = root
    .at('services')
    .entries()
    .flatMap(([key]) => (services.has(key) ? [] : toMemberName(`${name}-${key}`)));
  return {
    ...(accept && { accept: [...accept] }),
    ...(renames.length > 0 && {
      renamedVolumes: Object.fromEntries(renames.map((names) => names.map(toVolume))),
    }),
    ...(inactive.length > 0 && { inactive }),
  };
}

export function applyExtension(
  draft: ManifestDraft,
  { root }: ApplicationDraft,
  { isPerSite, labels }: ApplicationTarget,
): void {
  const extension = root.at('x-tendril');
  // Nodes claim their own labels, so these must not decide which sites get an application.
  for (const [name, value] of Object.entries(isPerSite ? {} : labels))
    draft.set(['placement', 'labels', name], value, extension.at('labels'));
  const replicas = draft.get('replicas');
  if (isPerSite && replicas === 1) draft.set('replicas', 'per-site', extension.at('perSite'));
  else if (isPerSite && typeof replicas === 'number' && replicas > 1)
    draft.originOf(['replicas']).refuse('a per-site application runs one instance at each site');
  const backup = extension.at('backup');
  for (const [name, field] of backup.value === 'none' ? [] : backup.entries())
    if (name === 'command')
      field.refuse('runs in one service; move it to x-tendril of that service');
  if (backup.value instanceof Map || backup.value === 'none') merge(draft, ['backup'], backup);
  const rollout = extension.at('rollout');
  if (rollout.isSet && !isPerSite)
    rollout.refuse('needs --per-site, because waves consist of sites');
  else if (rollout.isSet) merge(draft, ['rollout'], rollout);
  for (const fields of [extension.at('defaults'), draft.field.at('x-tendril')])
    for (const [name, field] of fields.entries())
      if (name === 'runtime') field.refuse('a service of a Compose file is always a container');
      else merge(draft, [name], field);
}

/** Merges as Compose files do: mappings by key, lists by appending, unless `!override` is set. */
function merge(draft: ManifestDraft, path: readonly string[], field: ComposeField): void {
  const present = field.marks.tag === 'override' ? undefined : draft.get(path);
  const isCommand = ['command', 'entrypoint', 'test'].includes(path.at(-1) ?? '');
  if (field.value instanceof Map) {
    if (!isSpecObject(present)) draft.set(path, {}, field);
    for (const [name, child] of field.entries()) merge(draft, [...path, name], child);
  } else if (Array.isArray(field.value) && Array.isArray(present) && !isCommand)
    for (const item of field.items()) draft.add(path, toData(item, path), item);
  else draft.set(path, toData(field, path), field);
}

/** Fields whose values are strings, even if they look like numbers. */
const STRING_FIELDS = [
  'env',
  'labels',
  'containerLabels',
  'command',
  'entrypoint',
  'templates',
  'test',
  'user',
];

function toData(field: ComposeField, path: readonly string[]): unknown {
  const { marks, value } = field;
  if (Array.isArray(value)) return field.items().map((item) => toData(item, path));
  if (value instanceof Map)
    return Object.fromEntries(
      field.entries().map(([key, one]) => [key, toData(one, [...path, key])]),
    );
  if (value === null) return undefined;
  if (!marks.isPlain || path.some((key) => STRING_FIELDS.includes(key))) return value;
  if (value === 'true' || value === 'false') return value === 'true';
  return /^-?\d+(\.\d+)?$/.test(value) ? Number(value) : value;
}
