/** Describes audit records, for the command line and the dashboard. */
import { formatBytes } from '../../core/base/quantity.ts';
import type { FieldChange, Sender } from '../../core/model/views/audit.ts';
import { formatTime } from '../output/age.ts';

export function describeSender({ address, name, parents, token }: Sender): string {
  const parts = [name];
  if (token?.startsWith('sub:')) parts.push(`(unverified, ${token})`);
  else if (token !== undefined && !name.includes(token)) parts.push(`with token ${token}`);
  if (address !== undefined) parts.push(`from ${address}`);
  if (parents !== undefined) parts.push(`through ${parents.join(', ')}`);
  return parts.join(' ');
}

export function describeChange({ after, before, field }: FieldChange): string {
  const shown = (value: string) => {
    if (!/^\d+$/.test(value)) return value;
    if (field.endsWith('AtMs')) return formatTime(Number(value));
    return /\.(?:memory|disk)$/.test(field) ? formatBytes(Number(value)) : value;
  };
  if (before === null) return `+ ${field}: ${shown(after ?? '')}`;
  if (after === null) return `- ${field}: ${shown(before)}`;
  return `~ ${field}: ${before === after ? after : `${shown(before)} -> ${shown(after)}`}`;
}
