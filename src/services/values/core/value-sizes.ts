/** Estimates how much the values and secrets of sites add to a spec, without expanding them. */
import { limits } from '../../../core/base/limits/limits.ts';
import { jsonSizeOf } from '../../../core/model/messages/json-size.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { growthBySiteValues } from '../../../core/model/spec/templates.ts';

/** The bytes for the child that gets the most. A region gets the rows of all of its sites. */
export function estimateValueBytes({ env, files, siteTable }: ServiceSpec): number {
  if (!siteTable) return 0;
  const { cells, inputs, items, paths } = siteTable;
  const sizes = items.map(jsonSizeOf);
  const longest = new Map<string, number>();
  const itemsByChild = new Map<string, Set<number>>();
  for (const [row, path] of paths.entries()) {
    const [child = ''] = path.split('/', 1);
    const sent = itemsByChild.get(child) ?? new Set<number>();
    itemsByChild.set(child, sent);
    for (const [column, input] of inputs.entries()) {
      const item = cells[row * inputs.length + column] ?? -1;
      sent.add(item);
      longest.set(input, Math.max(longest.get(input) ?? 0, sizes[item] ?? 0));
    }
  }
  let [rowBytes, growth] = [0, 0];
  for (const sent of itemsByChild.values()) {
    const bytes = [...sent].reduce((sum, item) => sum + (sizes[item] ?? 0), 0);
    rowBytes = Math.max(rowBytes, bytes);
  }
  for (const text of [...Object.values(env), ...files.map((file) => file.text)])
    growth += growthBySiteValues(text, (input) => longest.get(input) ?? 0);
  // A site whose values would add more than the limit is skipped.
  return rowBytes + Math.min(Math.max(growth, 0), limits.specValuesBytes);
}
