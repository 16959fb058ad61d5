/** Describes in words where a role applies. */
import type { BindingEntry } from '../model/access.ts';

type BindingScope = Pick<BindingEntry, 'clusters' | 'namespaces'>;

/** Describes a binding, for example as `developer in namespace shop`. */
export function describeBinding(binding: BindingScope & Pick<BindingEntry, 'role'>): string {
  return `${binding.role} ${describeScope(binding)}`;
}

/**
 * Describes where a binding applies, for example `everywhere` or `in namespaces shop, blog of
 * site garching`.
 */
export function describeScope({ clusters, namespaces }: BindingScope): string {
  const parts = [...listed('namespace', namespaces), ...listed('site', clusters)];
  return parts.length === 0 ? 'everywhere' : `in ${parts.join(' of ')}`;
}

function listed(noun: string, names: readonly string[]): string[] {
  if (names.length === 0) return [];
  return [`${noun}${names.length > 1 ? 's' : ''} ${names.join(', ')}`];
}
