/** Records of data for tests. */
import { type DataRecord, ownerInName } from './data-table.ts';

export function dataRecord(
  name: string,
  child: string,
  more: Partial<DataRecord> = {},
): DataRecord {
  const role = { replica: 1, state: 'present', binding: 'used', createdAtMs: 0 } as const;
  return { name, owner: ownerInName(name), child, ...role, ...more };
}
