/**
 * Seeds that once found a defect, each with that defect. After a change of the simulation they test
 * something else, so most defects also have a scenario or a unit test.
 */
import { it } from 'vitest';
import { runSeed, runShortDeployment } from '../../sim/simulations.ts';

const DEPLOYMENT = [
  [3, 'a child sent its hello again and again while the orchestrator had not answered the first'],
  [1, 'a watch missed cordons, removed instances and changed refusals'],
  [2, 'a service without instances was never deleted'],
  [13, 'an instance that no child ever had was never removed, because no child reported its end'],
  [31, 'the host ports of removed instances stayed in use'],
  [20, 'an instance that no cluster accepted was offered without end, each time with writes'],
  [70, 'an instance that was taken back and assigned again, while its child was away, was lost'],
  [879_751_094, 'an instance waited for room that another one had given back'],
  [1416, 'after a reboot, a node started an instance that it had refused before'],
  [93, 'between two ticks, a silent node got an instance and lost it again, without end'],
  [64, 'a move never ended when the clock was set back'],
  [1235, 'a move to another node of the same cluster never started'],
  [1353, 'the last report of an earlier child was taken for one of the present child'],
  [5503, 'an instance got two successors in one round, one to move it and one to update it'],
  [46_253_274, 'a node held capacity for a rollback whose runtime it lacks'],
  [7_000_131, 'an update gave two replicas on one node the same volume'],
  [7_000_137, 'a rollback with start-first waited forever for the capacity of the failed version'],
  [7_000_280, 'a watch showed a node as skipped after its fault had ended'],
  [86, 'a node held capacity for a rollback that had been placed on another node'],
  [54, 'a node held capacity forever for a rollback that cannot fit there'],
] as const;

const GROUP = [
  [67, 'instances became ready at two replicas without a leader, and the rollout never ended'],
  [49, 'a replica that started told its local node to run an instance that was stopped before'],
  [14, 'no leader learned what a learner saw of its local node'],
  [83, 'a replica that was restored forgot its children, and did not disconnect them'],
  [56, 'a new leader still missed a child that had connected under another leader'],
  [2018, 'a late report of another replica hid the children that had connected here since'],
  [151_666_740, 'a former voter kept its children, but no leader learned what it saw of them'],
  [184_607_022, 'a learner that knew no commit index announced the members with every step'],
  [270_807_381, 'a replica that had just started ignored what votes said of unknown children'],
  [911_279_621, 'a new leader declared the children of a replica lost that had just ended'],
  [445_066_771, 'a replica that knew a leader before it could vote never reported what it saw'],
  [409_626_811, 'an old desired state of the parent was proposed late, and replaced newer ones'],
  [423_801_886, 'a change between a vote and the news of the new leader was never reported'],
] as const;

const USERS = [
  [5024, 'a site that came back did not learn that it had no siblings any more'],
  [1133, 'DNS sent users to a sibling site whose instance had ended'],
  [25, 'users of a network moved from one instance to another, and back in the same round'],
  [38, 'a site got and lost a copy twice a second, without end'],
  [35, 'the checker counted the instance of a removed assignment against a new assignment'],
] as const;

it.each(DEPLOYMENT)('a deployment recovers with seed %i: %s', async (seed) => {
  await runShortDeployment(seed);
});

it.each(GROUP)('a group that leads on demand recovers with seed %i: %s', async (seed) => {
  await runSeed('group', seed, 'on-demand');
});

it.each(USERS)('all users are served with seed %i: %s', async (seed) => {
  await runSeed('users', seed);
});
