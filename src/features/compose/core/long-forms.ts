/**
 * Rewrites the short syntaxes of the Compose Specification to their long forms, so that merging and
 * conversion see only one form of each field.
 */

import { withoutBrackets } from '../../../core/base/urls.ts';
import type { ComposeField } from './field.ts';

type Rewrite = (field: ComposeField) => ComposeField;

const whenShort =
  (rewrite: (text: string, field: ComposeField) => ComposeField): Rewrite =>
  (field) =>
    typeof field.value === 'string' ? rewrite(field.value, field) : field;

const toList = whenShort((text, field) => field.with([field.with(text, {})]));

const each =
  (rewrite: Rewrite): Rewrite =>
  (field) =>
    Array.isArray(field.value) ? field.with(field.items().map(rewrite)) : field;

const under = (key: string) => whenShort((text, field) => field.withEntries({ [key]: text }));

const inside =
  (rewrites: Readonly<Record<string, Rewrite>>): Rewrite =>
  (field) => {
    if (!(field.value instanceof Map)) return field;
    const rewritten = [...field.value].map(([key, child]): [string, ComposeField] => {
      const rewrite = Object.hasOwn(rewrites, key) ? rewrites[key] : rewrites['*'];
      return [key, rewrite?.(child) ?? child];
    });
    return field.with(new Map(rewritten));
  };

/** Converts a list to a mapping. `toEntry` returns the key and the value for an item. */
const toMapping =
  (toEntry: (text: string, item: ComposeField) => [string, ComposeField]): Rewrite =>
  (field) => {
    if (!Array.isArray(field.value)) return field;
    const items = field.items().filter((item) => item.word() !== undefined);
    return field.with(new Map(items.map((item) => toEntry(item.text() ?? '', item))));
  };

/** `[NAME=value, NAME]` */
const assignments = toMapping((text, item) => {
  const at = text.indexOf('=');
  return at < 0 ? [text, item.with(null)] : [text.slice(0, at), item.with(text.slice(at + 1))];
});

/** Converts `{ HOST: ADDRESS }` and `{ HOST: [ADDRESS] }` to `[HOST=ADDRESS]`. */
const hostList: Rewrite = (field) => {
  if (!(field.value instanceof Map)) return field;
  const toItems = ([name, addresses]: [string, ComposeField]) =>
    toList(addresses)
      .items()
      .map((address) => {
        address.count(name);
        return address.with(`${name}=${address.text()}`);
      });
  return field.with(field.entries().flatMap(toItems));
};

/** `[ADDRESS:][HOST:]CONTAINER[/PROTOCOL]`. An IPv6 address may have brackets. */
const port = whenShort((text, field) => {
  const [numbers = '', protocol] = text.split('/');
  const parts = numbers.split(':');
  const [target, published] = [parts.pop(), parts.pop()];
  const address = withoutBrackets(parts.join(':'));
  return field.withEntries({ target, published, protocol, host_ip: address || undefined });
});

const PROPAGATIONS = ['shared', 'slave', 'private', 'rshared', 'rslave', 'rprivate'];
/** These options have no effect in Docker on Linux either. */
const IGNORED_OPTIONS = ['', 'rw', 'cached', 'delegated', 'consistent'];

/** `[SOURCE:]TARGET[:OPTIONS]` */
const volume = whenShort((text, field) => {
  const parts = text.split(':');
  const [source, target, written = ''] = parts.length === 1 ? [undefined, text] : parts;
  if (!target || source === '' || parts.length > 3)
    field.stop(`expected SOURCE:TARGET or SOURCE:TARGET:ro, got "${text.slice(0, 64)}"`);
  const options = written.split(',');
  const find = (...names: string[]) => options.findLast((option) => names.includes(option));
  const known = ['ro', 'nocopy', 'z', 'Z', ...PROPAGATIONS, ...IGNORED_OPTIONS];
  for (const option of options)
    if (!known.includes(option)) field.note(`${option} is not an option, so it has no effect`);
  const isPath = /^[./~]/.test(source ?? '');
  return field.withEntries({
    type: isPath ? 'bind' : 'volume',
    source,
    target,
    read_only: String(find('ro', 'rw') === 'ro'),
    bind: field.withEntries({
      create_host_path: isPath ? 'true' : undefined,
      propagation: find(...PROPAGATIONS),
      selinux: find('z', 'Z'),
    }),
    volume: field.withEntries({ nocopy: find('nocopy') && 'true' }),
  });
});

/** `SOURCE[:TARGET][:PERMISSIONS]` */
const device = whenShort((text, field) => {
  const [source, ...rest] = text.split(':');
  const target = rest[0]?.startsWith('/') ? rest.shift() : undefined;
  return field.withEntries({ source, target, permissions: rest.join(':') || undefined });
});

const dependencies = toMapping((name, item) => [
  name,
  item.withEntries({ condition: 'service_started', required: 'true' }),
]);

const service = inside({
  annotations: assignments,
  build: (field) =>
    inside({
      additional_contexts: assignments,
      args: assignments,
      extra_hosts: hostList,
      labels: assignments,
    })(under('context')(field)),
  configs: each(under('source')),
  depends_on: dependencies,
  deploy: inside({ labels: assignments }),
  devices: each(device),
  dns: toList,
  dns_search: toList,
  env_file: (field) => each(under('path'))(toList(field)),
  environment: assignments,
  extends: under('service'),
  extra_hosts: hostList,
  gpus: (field) => each(under('count'))(toList(field)),
  label_file: toList,
  labels: assignments,
  networks: toMapping((name, item) => [name, item.with(null)]),
  ports: each(port),
  secrets: each(under('source')),
  sysctls: assignments,
  tmpfs: toList,
  volumes: each(volume),
});

const labelled = inside({ '*': inside({ labels: assignments }) });

export const toLongForms = inside({
  include: each((field) => inside({ path: toList, env_file: toList })(under('path')(field))),
  services: inside({ '*': service }),
  networks: labelled,
  volumes: labelled,
});
