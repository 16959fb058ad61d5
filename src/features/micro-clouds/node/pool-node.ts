/**
 * A node with a home. It waits there while it is free, and works in a formed cluster while it
 * belongs to one. `features/micro-clouds/core/node-life.ts` decides, and this file carries it out
 * within one process (ADR 0025).
 */
import * as z from 'zod/mini';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { unreachable } from '../../../core/base/assert.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { CodedError, type ErrorCode } from '../../../core/model/errors.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import { WakeTimer } from '../../../drivers/wake-timer.ts';
import type { Store } from '../../../ports/store.ts';
import { readText, writeText } from '../../../server/documents.ts';
import { openMembership, type ParentMembership } from '../../../server/membership.ts';
import {
  type NodeComponents,
  type NodeParts,
  type NodeSettings,
  runNode,
} from '../../../server/up/run-node.ts';
import type { RunningAgent } from '../../../server/worker/agent.ts';
import { runWorker } from '../../../server/worker/worker.ts';
import { type Formation, formationAnswerSchema, formationSchema } from '../core/formation.ts';
import { NodeLife, type NodeLifeEffect, type NodeLifeInput } from '../core/node-life.ts';
import type { ClusterPart, NodePart } from '../core/node-part.ts';
import { ClusterFolder } from './cluster-folder.ts';

const FORMATION = 'formation.json';

export async function startPoolNode(
  components: NodeComponents,
  settings: NodeSettings,
): Promise<NodeParts> {
  const { name, parent } = settings.profile;
  if (!parent)
    throw new CodedError(
      'data_dir_corrupt',
      'this free node has no record of the orchestrator that it joined',
    );
  const home = await openMembership(components, { name, parent });
  const node = new NodeWithHome({ ...components, home }, settings);
  try {
    const { isRefused } = await node.start();
    return { runtimes: node.runtimes, api: null, isRefused, stop: () => node.stop() };
  } catch (error) {
    home.close();
    throw error;
  }
}

type NodeWithHomeComponents = NodeComponents & { readonly home: ParentMembership };
type RunningPart = Omit<NodeParts, 'api'>;

class NodeWithHome {
  readonly #components: NodeWithHomeComponents;
  readonly #settings: NodeSettings;
  readonly #life: NodeLife;
  readonly #cluster: ClusterFolder;
  /** Serialises changes of the node's part. */
  readonly #changes = new SerialQueue();
  /**
   * Serialises changes to the cluster folder. Joining can take a long time, and stopping does not
   * wait for it.
   */
  readonly #folderChanges = new SerialQueue();
  readonly #timer: WakeTimer;
  #running: RunningPart | null = null;
  #isStopped = false;

  constructor(components: NodeWithHomeComponents, settings: NodeSettings) {
    this.#components = components;
    this.#settings = settings;
    this.#life = new NodeLife(settings.profile.name);
    this.#cluster = new ClusterFolder(components, settings.directory, settings.profile);
    this.#timer = new WakeTimer(
      components.clock,
      () => this.#life.nextWakeMs(),
      () => this.#step({ type: 'timePassed' }),
    );
  }

  get runtimes(): RunningAgent['runtimes'] {
    return this.#running?.runtimes ?? [];
  }

  /** Runs the part that the node had last. */
  async start(): Promise<RunningPart> {
    const formation = await readFormation(this.#components.store);
    const [first] = this.#life.step(this.#components.clock.elapsedMs(), {
      type: 'restored',
      formation,
    });
    if (first?.type !== 'run') throw new Error('a restored node runs a part');
    // A crash may have left the folder of a cluster that the node does not belong to.
    if (first.part.kind === 'free') await this.#cluster.leave();
    const running = await this.#changes.run(() => this.#run(first.part));
    this.#step({ type: 'started' });
    return running;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer.cancel();
    await this.#changes.run(async () => this.#running?.stop());
    this.#components.home.close();
  }

  #step(input: NodeLifeInput): void {
    if (this.#isStopped) return;
    const nowMs = this.#components.clock.elapsedMs();
    for (const effect of this.#life.step(nowMs, input))
      this.#carryOut(effect).catch(this.#settings.onFailure);
    this.#timer.set();
  }

  async #carryOut(effect: NodeLifeEffect): Promise<void> {
    switch (effect.type) {
      case 'enter':
        this.#step(await this.#enter(effect.part));
        return;
      case 'run':
        this.#step(await this.#changes.run(() => this.#change(effect)));
        return;
      case 'cleanUp':
        await this.#folderChanges.run(() => this.#cluster.leave());
        return;
      case 'reportProblem':
        await this.#reportProblem(effect);
        return;
      case 'askHome':
        this.#step({ type: 'homeAnswered', formation: await this.#askHome() });
        return;
      default:
        unreachable(effect);
    }
  }

  async #enter(part: ClusterPart): Promise<NodeLifeInput> {
    try {
      await this.#folderChanges.run(() => this.#cluster.enter(part));
      return { type: 'entered', part };
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      const isTemporary = TEMPORARY.includes(error.code);
      const reason = reportedReason(whyNotEntered(part, error));
      return { type: 'enterFailed', part, reason, isTemporary };
    }
  }

  async #change({
    formation,
    part,
  }: Extract<NodeLifeEffect, { type: 'run' }>): Promise<NodeLifeInput> {
    if (this.#isStopped) return { type: 'timePassed' };
    await this.#running?.stop();
    this.#running = null;
    const { store } = this.#components;
    if (part.kind === 'free') {
      await store.remove(FORMATION); // possible also on a full disk
      await this.#folderChanges.run(() => this.#cluster.leave());
    }
    try {
      if (part.kind !== 'free') await writeText(store, FORMATION, JSON.stringify({ formation }));
      await this.#run(part);
      return { type: 'started' };
    } catch (error) {
      if (part.kind === 'free' || !(error instanceof CodedError)) throw error;
      return { type: 'startFailed', reason: reportedReason(error.message) };
    }
  }

  async #run(part: NodePart): Promise<RunningPart> {
    const { home, ...components } = this.#components;
    const settings: NodeSettings = {
      ...this.#settings,
      cluster: {
        formationReceived: (formation) => this.#step({ type: 'formationReceived', formation }),
        connectionChanged: (isConnected) => this.#step({ type: 'connectionChanged', isConnected }),
        homeLinkChanged: (isLost) => this.#step({ type: 'homeLinkChanged', isLost }),
      },
    };
    this.#running =
      part.kind === 'free'
        ? await runWorker({ ...components, membership: home }, settings)
        : await runNode(
            { ...components, store: this.#cluster.store },
            {
              ...settings,
              profile: await this.#folderChanges.run(() => this.#cluster.enter(part)),
              directory: this.#cluster.directory,
              formation: part.formation,
            },
          );
    const place = part.kind === 'free' ? 'free' : `a ${part.kind} of ${part.formation.cluster}`;
    components.logger.info({}, `this node is ${place}`);
    return this.#running;
  }

  /** Without the report, the home notices the problem later. */
  async #reportProblem(problem: {
    readonly number: number;
    readonly reason: string;
  }): Promise<void> {
    const { home, logger } = this.#components;
    const { number, reason } = problem;
    logger.warn({ formation: number, problem: reason }, 'cannot join the cluster');
    await home.request('POST', '/v1/formation/problem', { number, reason }).catch(() => undefined);
  }

  async #askHome(): Promise<Formation | null | undefined> {
    const { home, logger } = this.#components;
    try {
      return formationAnswerSchema.parse(await home.request('GET', '/v1/formation')).formation;
    } catch (error) {
      logger.info(
        { problem: String(error) },
        'neither the cluster nor the home orchestrator is reachable',
      );
      return undefined;
    }
  }
}

/**
 * Nodes on one machine have the same default port, so the first node receives the requests for all
 * of them.
 */
function whyNotEntered(part: ClusterPart, { code, message }: CodedError): string {
  return code === 'wrong_ca' && part.kind !== 'founder'
    ? `a different orchestrator is listening at ${part.meetingPoint.url}; start each node with its own --listen`
    : message;
}

/** The founder may still be starting, and its cluster may not have the newest formation yet. */
const TEMPORARY: readonly ErrorCode[] = [
  ...(['unreachable', 'unavailable', 'not_leading', 'no_quorum'] as const),
  ...(['token_unknown', 'wrong_role'] as const),
];

const storedSchema = z.object({ formation: z.nullable(tolerant(formationSchema)) });

async function readFormation(store: Store): Promise<Formation | null> {
  const text = await readText(store, FORMATION);
  if (text === null) return null;
  const stored = storedSchema.safeParse(parseJson(text));
  if (!stored.success) throw new CodedError('data_dir_corrupt', FORMATION);
  return stored.data.formation;
}
