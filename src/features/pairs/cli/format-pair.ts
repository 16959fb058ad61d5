import { printable } from '../../../cli/shell.ts';
import { formatSize } from '../core/obstacles.ts';
import type { PairView } from '../core/schema.ts';

export const TAKEOVER_RISK =
  'If the other box has sold alone, those sales are missing here. Its copy is kept when it returns.';

export function formatPair(pair: PairView): string {
  const { active, address, bytes, operation, percent, problem, standby, state, takeover } = pair;
  const rows = {
    State: `${operation ?? state}${percent === undefined ? '' : ` (${percent} %)`}`,
    Problem: problem,
    Active: active,
    Standby: standby ?? 'none',
    Takeover: takeover,
    Address: address,
    Mirror: formatSize(bytes),
  };
  return Object.entries(rows)
    .flatMap(([name, value]) => (value ? `${`${name}:`.padEnd(10)}${printable(value)}\n` : []))
    .join('');
}
