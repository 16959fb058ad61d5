/**
 * Merges a later Compose file into an earlier one, and a service into the one that it extends,
 * following the chapter "Merge and override" of the Compose Specification. Both are in long form.
 */
import type { ComposeField } from './field.ts';
import { cleanPath } from './project-files.ts';

/** Fields whose later value replaces the earlier one, even if it is null. */
const REPLACED =
  /^\/services\/[^/]+\/(command|entrypoint|healthcheck\/test|(ulimits|environment|labels|build\/args)\/.+)$/;

const scalarAt = (item: ComposeField, key: string) => {
  const { value } = item.at(key);
  return typeof value === 'string' ? value : '';
};

/** What identifies an item of these lists. A later item replaces an earlier one with its key. */
const KEYS: Readonly<Record<string, (item: ComposeField) => string>> = {
  volumes: (item) => cleanPath(scalarAt(item, 'target')),
  devices: (item) => scalarAt(item, 'target') || scalarAt(item, 'source'),
  secrets: (item) => scalarAt(item, 'target') || scalarAt(item, 'source'),
  configs: (item) => scalarAt(item, 'target') || scalarAt(item, 'source'),
  env_file: (item) => `${item.origin.document.folder}/${scalarAt(item, 'path')}`,
  ports: (item) =>
    [
      scalarAt(item, 'host_ip') || '0.0.0.0',
      scalarAt(item, 'published'),
      scalarAt(item, 'target'),
      scalarAt(item, 'protocol').toLowerCase() || 'tcp',
    ].join(' '),
};

/** Lists of strings in which a repeated item counts once. */
const SETS = [
  ...['cap_add', 'cap_drop', 'device_cgroup_rules', 'dns', 'dns_opt', 'dns_search', 'expose'],
  ...['extra_hosts', 'group_add', 'links', 'profiles', 'security_opt', 'tmpfs', 'volumes_from'],
];

/**
 * `path` is the position of both fields, such as `/services/web`. The result keeps the tags
 * `!reset` and `!override`, because a service applies them to its base and then to earlier files.
 */
export function mergeFields(base: ComposeField, later: ComposeField, path = ''): ComposeField {
  if (later.marks.tag !== undefined || REPLACED.test(path)) return later;
  if (!later.isSet) return base;
  if (Array.isArray(base.value) && Array.isArray(later.value)) {
    const items = [...base.value, ...later.value];
    for (const item of items) item.count(null);
    const isSubnets = /^\/networks\/[^/]+\/ipam\/config$/.test(path);
    return later.with(isSubnets ? mergeSubnets(items) : items);
  }
  if (!(base.value instanceof Map && later.value instanceof Map)) return later;
  const fields = new Map(base.value);
  for (const field of fields.values()) field.count(null);
  for (const [key, field] of later.value) {
    const earlier = fields.get(key);
    fields.set(key, earlier ? mergeFields(earlier, field, `${path}/${key}`) : field);
  }
  return later.with(fields);
}

function mergeSubnets(items: readonly ComposeField[]): ComposeField[] {
  const subnets = new Map<string, ComposeField>();
  for (const item of items) {
    const earlier = subnets.get(scalarAt(item, 'subnet'));
    subnets.set(scalarAt(item, 'subnet'), earlier ? mergeFields(earlier, item) : item);
  }
  return [...subnets.values()];
}

/** Removes the items of a service's lists that a later item replaces. */
export function withoutDuplicates(service: ComposeField): ComposeField {
  const unique = ([name, list]: [string, ComposeField]): [string, ComposeField] => {
    const keyOf = Object.hasOwn(KEYS, name) ? KEYS[name] : undefined;
    if (!Array.isArray(list.value) || !(keyOf || SETS.includes(name))) return [name, list];
    const items = new Map(list.items().map((item) => [keyOf?.(item) ?? item.value, item]));
    return [name, list.with([...items.values()])];
  };
  return service.with(new Map(service.entries().map(unique)));
}
