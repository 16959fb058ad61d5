/** Checks that the programs of a simulated machine fit on it, and that none share a volume. */
import { add, fits, requirementOf } from '../core/capacity/vectors.ts';
import type { Assignment } from '../core/model/messages/messages.ts';
import type { ResourceVector } from '../core/model/messages/summary.ts';
import { hasState, volumeOwner } from '../core/model/spec/volume.ts';
import { SimulationFailure } from './kernel/failure.ts';

interface MachineCapacity {
  readonly name: string;
  readonly total: ResourceVector;
  readonly reserved: ResourceVector;
  readonly running: readonly Assignment[];
}

export function checkCapacity({ id, service, spec }: Assignment, capacity: MachineCapacity): void {
  const { name, reserved, running, total } = capacity;
  const others = running.filter((one) => one.id !== id);
  const rival = others.find(
    (one) =>
      hasState(spec) &&
      hasState(one.spec) &&
      volumeOwner(one.id, one.service) === volumeOwner(id, service),
  );
  if (rival) throw new SimulationFailure(`${id} starts on ${name} with the volumes of ${rival.id}`);
  const used = others.reduce(
    (sum, other) => add(sum, requirementOf(other.spec)),
    add(requirementOf(spec), reserved),
  );
  if (!fits(used, total))
    throw new SimulationFailure(
      `${name} holds more than it has when ${id} starts: ${JSON.stringify(used)} of ${JSON.stringify(total)}; ` +
        `running: ${running.map((one) => one.id).join(', ')}`,
    );
}
