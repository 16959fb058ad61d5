/**
 * The scope of everything that belongs to a namespace. A scope is derived from the name or id
 * alone, so it is the same for a record and its view, and is still known after a deletion.
 */

import { KIND_NAME_PATTERN, levelOf, splitLevel } from '../base/ids.ts';
import { namespaceOf, namespaceOfId, namespaceOfKey } from '../base/namespaces.ts';
import { splitServiceKey } from '../base/parent-key.ts';
import { ABOVE } from '../model/messages/connections.ts';
import type { Scope } from './principal.ts';

/**
 * Returns the scope of a namespaced resource from its full name. For a service, pass the `key` of
 * its record or the `name` of its view, such as `db.shop` or `parent:db.shop`.
 */
export function scopeOfName(key: string): Scope {
  const { level, name } = splitServiceKey(key);
  return { namespace: namespaceOf(name), level };
}

export function scopeOfInstance(id: string): Scope {
  return { namespace: namespaceOfId(id), level: levelOf(id) };
}

/**
 * Returns the scope of a run from its id. Each level adds two segments, `.PART.ATTEMPT`, because a
 * parent's attempt is itself a run in the cluster.
 */
export function scopeOfRun(id: string): Scope {
  return { namespace: namespaceOfId(id), level: Math.ceil(levelOf(id) / 2) };
}

/** Returns the scope of an attempt from its id, which has the form `RUN.PART.ATTEMPT`. */
export function scopeOfAttempt(id: string): Scope {
  return scopeOfRun(id.replace(/\.\d+\.\d+$/, ''));
}

/** Returns the scope of an object's key, or of a key pattern. */
export function scopeOfObject(key: string): Scope {
  const { level, name } = splitLevel(namespaceOfKey(key));
  return { namespace: name, level };
}

/** Returns the scope of a volume, given its name, such as `db.shop/data`, or just its owner. */
export function scopeOfVolume(volume: string): Scope {
  const { level, name } = splitLevel(volume.split('/', 1)[0] ?? '');
  return { namespace: namespaceOf(name), level };
}

/**
 * Returns the scope of the service in an event about a published port. The name has one `../`
 * prefix for each level above this one.
 */
function scopeOfPublished(service: string): Scope {
  const parts = service.split(ABOVE);
  const { level, namespace } = scopeOfName(parts.at(-1) ?? '');
  return { namespace, level: level + parts.length - 1 };
}

const SCOPE_OF_SUBJECT: ReadonlyMap<string, (name: string) => Scope> = new Map([
  ['service', scopeOfPublished],
  ['instance', scopeOfInstance],
  ['run', scopeOfRun],
  ['volume', scopeOfVolume],
  ['namespace', (namespace) => ({ namespace, level: 0 })],
  ...[
    'application',
    'artifact',
    'config',
    'gitsource',
    'queue',
    'scalingpolicy',
    'secret',
    'task',
    'topology',
  ].map((kind) => [kind, scopeOfName] as const),
]);

/** Returns the scope of an event's subject, or null if the event belongs to no namespace. */
export function scopeOfEvent({ subject }: { readonly subject: string }): Scope | null {
  const [kind = '', ...name] = subject.split('/');
  const scopeOf = KIND_NAME_PATTERN.test(kind) ? scopeOfName : SCOPE_OF_SUBJECT.get(kind);
  return scopeOf?.(name.join('/')) ?? null;
}

const SYSTEM_SUBJECT =
  /^(?:alert|backupstore|certificateissuer|child|cleanuppolicy|cluster|exporter|kind|node|orchestrator|policy-module|replica|site|valueset)(?:\/|$)/;

/** Whether the event belongs to the system log, which providers read (constellations 4.9). */
export function isSystemEvent({ subject }: { readonly subject: string }): boolean {
  return SYSTEM_SUBJECT.test(subject);
}

/** Returns the namespace of an instance or service, given as a user writes it for `exec`. */
export function namespaceOfTarget(target: string): string {
  const { name } = splitServiceKey(target.replace(/^(?:instance|service)\//, ''));
  if (name.includes('_')) return namespaceOfId(name);
  const parts = name.split('.');
  while (parts.length > 1 && /^\d+$/.test(parts.at(-1) ?? '')) parts.pop();
  return namespaceOf(parts.join('.'));
}
