/** Shows the capacity of nodes, and how much of it instances have reserved. */
import { readableBytes, readableCpu } from '../../../../src/cli/output/amounts.ts';
import type { ResourceVector } from '../../../../src/core/model/messages/summary.ts';
import type { ChildView } from '../../../../src/core/model/views/views.ts';
import { Meter } from '../../components/meter.tsx';

type Resource = Exclude<keyof ResourceVector, 'devices'>;

export function capacityOf(children: readonly ChildView[], resource: Resource) {
  let [total, reserved] = [0, 0];
  for (const { summary } of children) {
    if (summary === null) continue;
    total += summary.total[resource];
    reserved += summary.total[resource] - summary.free[resource];
  }
  return { total, reserved, ratio: total === 0 ? 0 : reserved / total };
}

export function formatAmount(amount: number, resource: Resource): string {
  return resource === 'cpuMilli' ? readableCpu(amount) : readableBytes(amount);
}

interface ReservedProps {
  readonly of: readonly ChildView[];
  readonly resource: Resource;
}

export function Reserved({ of, resource }: ReservedProps) {
  const { total, reserved, ratio } = capacityOf(of, resource);
  if (total === 0) return <>–</>;
  return (
    <Meter ratio={ratio}>
      {formatAmount(reserved, resource)} of {formatAmount(total, resource)}
    </Meter>
  );
}
