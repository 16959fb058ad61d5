/** Moves within a shop. The coordinator and the nodes are real, but streams and files are not. */
import { sleep } from '../../async/sleep.ts';
import { must } from '../../core/base/assert.ts';
import { chance, integerBetween, pick } from '../../core/base/prng.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import { isFinished, movesOf } from '../../services/volume-moves/core/records.ts';
import type { ControlStep, MoveOrder } from '../../services/volume-moves/core/schema.ts';
import type { MoveSteps } from '../../services/volume-moves/node/coordinator.ts';
import type { NodeMoves } from '../../services/volume-moves/node/node-moves.ts';
import type { Box } from './box.ts';
import type { Round } from './round.ts';
import type { ShopWorld } from './shop-world.ts';
import { isForShop } from './uptime.ts';

/** Moves the database, and in every other round breaks one of the boxes during the switch. */
export async function moveDatabase(round: Round): Promise<void> {
  const { allowed, random, site, world } = round;
  const findHolders = () => site.boxes.filter(({ volumes }) => volumes.hasDataOf('db'));
  const listMoves = () => {
    const view = world.viewOf(site.leader);
    return view && movesOf(view.state);
  };
  const [database] = world.programsAt(site, 'db');
  if (!database) return;
  allowed.change('db', site);
  await world.request(site, { type: 'migrateInstance', instance: database.assignment.id });
  const isOver = () => listMoves()?.every(isFinished) === true;
  if (!round.isUndisturbed && chance(random, 0.5)) {
    await round.waitUntil(() => isOver() || listMoves()?.at(-1)?.phase === 'switching');
    await round.wait([0, 8_000]);
    await round.keepOff(round.pickBox(), pick(random, ['kill', 'powerCut']), [500, 60_000]);
  }
  await round.waitUntil(isOver);
  const mustMove = round.isUndisturbed && site.members.filter(isForShop).length > 1;
  round.checks.push(() => {
    // A box that its micro cloud has replaced in the meantime gets no further steps.
    const holders = findHolders().filter((box) => site.members.includes(box));
    if (holders.length !== 1) return `moves/one-valid-copy: ${holders.length} boxes have db`;
    return mustMove && holders[0] === database.box ? 'db has not moved' : null;
  });
}

/** `clock` belongs to the coordinator's process on `own`, so nothing continues after its end. */
export function simulateMoveSteps(world: ShopWorld, own: Box, clock: Clock): MoveSteps {
  const delay = (maxMs: number) => sleep(clock, integerBetween(world.random, 1, maxMs));
  const boxOf = ({ node }: MoveOrder) =>
    must(
      world.boxes.find(({ name }) => name === node),
      node,
    );
  const isLinked = (box: Box) => box === own || !(box.lan.isCut || own.lan.isCut);
  /** Both the request and the response can be lost. */
  const send = async <T>(
    order: MoveOrder,
    signal: AbortSignal,
    step: (moves: NodeMoves, box: Box) => Promise<T>,
  ): Promise<T> => {
    await delay(500);
    const box = boxOf(order);
    const { moves } = box;
    if (!world.viewOf(own)?.state.children.has(box.name))
      throw new CodedError('not_found', box.name);
    const isOpen = () => box.moves === moves && isLinked(box) && !signal.aborted;
    if (!moves || !isOpen()) throw new CodedError('unreachable', box.name);
    world.trace.add(box.name, `move: ${order.step}`);
    let isDone = false;
    const outcome = step(moves, box).finally(() => {
      isDone = true;
    });
    outcome.catch(() => undefined);
    do await delay(1_000);
    while (!isDone && isOpen());
    if (!isOpen()) throw new CodedError('unreachable', box.name);
    return outcome;
  };
  const sendHeartbeats = async (order: MoveOrder, moves: NodeMoves, signal: AbortSignal) => {
    for (; !signal.aborted && isLinked(boxOf(order)); await delay(2_000))
      moves.findTransfer(order.data).noteHeartbeat();
  };
  return {
    async call(order, signal) {
      const { data, node: child, step } = order;
      const forget = { type: 'forgetMovedCopy', child, data } as const;
      if (step === 'discard' && !(await world.request(own, forget)).ok)
        throw new CodedError('unavailable', child);
      return send(order, signal, (moves) => {
        if (step === 'stop') void sendHeartbeats(order, moves, signal);
        return moves.run(step as ControlStep, order);
      });
    },
    async connect([source, target], _sent, signal) {
      const run = (order: MoveOrder, program: (box: Box) => void) =>
        send(order, signal, (moves, box) =>
          moves.findTransfer(order.data).runProgram(order, async () => program(box)),
        );
      let sales: number[][] = [];
      await run(source, ({ volumes }) => {
        sales = source.data.volumes.map((name) => volumes.copySales(name));
      });
      await run(target, ({ volumes }) => volumes.received.set(target.data.id, sales));
    },
  };
}
