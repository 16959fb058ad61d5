/**
 * The holds under which a node takes a snapshot of a database, or restores it. No data is copied.
 * shop-host.ts checks volumes/hold-keeps-writers-out, and uptime.ts that the database comes back.
 */
import { chance } from '../../core/base/prng.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { VolumeHold } from '../../data/core/holds.ts';
import type { Round } from './round.ts';

export async function holdDatabase(round: Round, mode: VolumeHold['mode']): Promise<void> {
  const { allowed, random, site, world } = round;
  const box = site.boxes.find(({ volumes }) => volumes.hasDataOf('db'));
  await round.waitAtMost(200_000, () => Boolean(box?.agent));
  if (!box?.agent) return;
  const { agent, host } = box;
  const findDatabase = () => host.programs().find(({ assignment }) => assignment.service === 'db');
  const work = async () => {
    // A start or a stop that is already under way ignores a freeze.
    if (mode === 'freeze') await round.wait([1_000, 1_000]);
    const database = findDatabase();
    if (box.agent !== agent || (mode === 'freeze' && !database)) return;
    world.trace.add(box.name, `holds db (${mode})`);
    host.holder = agent;
    if (mode === 'stop' && database) host.checkHold(database.assignment, 'runs');
    if (database && (round.isUndisturbed || chance(random, 0.25)))
      host.crash(database.assignment.id);
    await round.wait([10_000, 50_000]);
    if (host.holder === agent) host.holder = null;
  };
  if (mode === 'stop') allowed.change('db', site);
  const folders = { volumes: ['db.1/data'], hostFolders: [] };
  let isOver = false;
  void agent.holds
    .run({ ...folders, application: 'db.1', mode, reason: 'its data is being copied' }, work)
    .catch((error: unknown) => {
      // A broken engine cannot confirm the stop.
      if (round.isUndisturbed || !(error instanceof CodedError)) world.fail(error);
    })
    .then(() => {
      isOver = true;
    });
  // A hold ends with its process.
  await round.waitUntil(() => isOver || box.agent !== agent);
}
