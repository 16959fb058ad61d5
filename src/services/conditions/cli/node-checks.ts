/** `tendril doctor NODE`: the results of the checks that the node repeats every 10 s. */

import type { Check } from '../../../cli/doctor/check.ts';
import { formatChildState } from '../../../core/model/child-state.ts';
import { CONDITION_RULES, describeLack, ruleOf } from '../../../core/model/conditions.ts';
import type { ChildView } from '../../../core/model/views/views.ts';

const CONNECTED: readonly ChildView['state'][] = ['ready', 'cordoned', 'draining', 'free'];

export function checksOfNode({ state, summary }: ChildView): Check[] {
  const conditions = summary?.conditions ?? [];
  const found = conditions.map((condition): Check => {
    const { advice, check: name, severity } = ruleOf(condition);
    const result = severity === 'fault' ? 'fail' : 'warn';
    return { name, result, finding: condition.detail, advice };
  });
  for (const lack of summary?.groups[0]?.lacksGuards ?? []) {
    const finding = `the node ${describeLack(lack)}`;
    const advice = 'Until then, the node accepts no new service or task that needs this.';
    if (!conditions.some(({ detail }) => detail === finding))
      found.push({ name: CONDITION_RULES.Unguarded.check, result: 'warn', finding, advice });
  }
  if (!CONNECTED.includes(state)) {
    const finding = `the node is ${formatChildState(state)}, so its checks are out of date`;
    const advice = 'Check its power and its network.';
    return [{ name: 'link', result: 'fail', finding, advice }, ...found];
  }
  const names = new Set<string>(Object.values(CONDITION_RULES).map(({ check }) => check));
  for (const { name } of found) names.delete(name);
  if (!summary?.groups[0]?.runtimes.includes('container')) names.delete('containers');
  return [
    { name: 'link', result: 'ok', finding: 'connected' },
    ...found,
    ...[...names].map((name): Check => ({ name, result: 'ok', finding: 'no problem reported' })),
  ];
}
