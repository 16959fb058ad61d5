/** Sends the steps of a move down the tree, for this orchestrator and for its parent. */
import { type Duplex, Readable } from 'node:stream';
import { join } from '../../../adapters/streams/join.ts';
import type { StreamRequest } from '../../../adapters/streams/tunnel.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { ownerInCluster } from '../../../core/model/spec/volume.ts';
import { noteForwarded } from '../../../io/internals/v8-flags.ts';
import type { ReplicaFeatureComponents } from '../../../server/orchestrator/replica-feature.ts';
import { MOVE_HEADER } from '../core/names.ts';
import type { MoveOrder, StepResponse } from '../core/schema.ts';
import type { MoveSteps } from './coordinator.ts';
import {
  describeStepError,
  formatMoveOrder,
  isTransient,
  parseMoveOrder,
  readStepResponse,
} from './step-streams.ts';

const HEARTBEAT_MS = 2_000;

type StepRelayComponents = Pick<
  ReplicaFeatureComponents,
  'clock' | 'core' | 'driver' | 'pacer' | 'relay'
>;

export class StepRelay implements MoveSteps {
  readonly #components: StepRelayComponents;

  constructor(components: StepRelayComponents) {
    this.#components = components;
  }

  /** Adds a level to each name, so the parent cannot reach the site's own volumes. */
  async serveParent(request: StreamRequest): Promise<void> {
    try {
      const order = parseMoveOrder(request.headers[MOVE_HEADER]);
      const owners = order.data.owners.map(ownerInCluster);
      const volumes = order.data.volumes.map((name) => name.replace(/^[^/]+/, ownerInCluster));
      const child = await this.#open({ ...order, data: { ...order.data, owners, volumes } });
      join(request.accept(), child);
    } catch (error) {
      const code = error instanceof CodedError ? error.code : 'unavailable';
      request.refuse(new CodedError(code, describeStepError(error)));
    }
  }

  async call(order: MoveOrder, signal: AbortSignal): Promise<StepResponse> {
    const stream = await this.#open(order, signal);
    if (order.step === 'stop') this.#sendHeartbeats(stream);
    else stream.end();
    return readStepResponse(stream, order.node);
  }

  async connect(
    orders: readonly [source: MoveOrder, target: MoveOrder],
    sent: (bytes: number) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const { pacer } = this.#components;
    const streams: Duplex[] = [];
    try {
      const [source, target] = await Promise.all([
        this.#open(orders[0], signal),
        this.#open(orders[1], signal),
      ]);
      streams.push(source, target);
      let chunks: AsyncIterable<Uint8Array> = source.iterator({ destroyOnReturn: false });
      for (const { node } of orders) chunks = pacer.pace(node.split('/')[0] ?? '', chunks);
      const paced = Readable.from(chunks).on('error', () => target.end());
      paced.on('data', ({ length }) => noteForwarded(length));
      paced.on('data', ({ length }) => sent(length)).pipe(target);
      target.pipe(source);
      const waits = orders.map((order) =>
        this.call({ ...order, step: 'wait' }, signal).catch((error: unknown) => {
          for (const stream of streams) stream.destroy(new Error('the other node has failed'));
          throw error;
        }),
      );
      const errors = (await Promise.allSettled(waits)).flatMap((one) =>
        one.status === 'rejected' ? [one.reason] : [],
      );
      // When one node fails, the other one sees only a broken stream.
      if (errors.length > 0) throw errors.find((error) => !isTransient(error)) ?? errors[0];
    } finally {
      for (const stream of streams) stream.destroy();
    }
  }

  #sendHeartbeats(stream: Duplex): void {
    if (!stream.writable) return;
    stream.write('.');
    this.#components.clock.startTimer(HEARTBEAT_MS, () => this.#sendHeartbeats(stream));
  }

  async #open(order: MoveOrder, signal?: AbortSignal): Promise<Duplex> {
    const { core, driver, relay } = this.#components;
    const [child = '', ...rest] = order.node.split('/');
    signal?.throwIfAborted();
    if (!core.isServing) throw new CodedError('unavailable', 'the site has no leader');
    if (!core.state.children.has(child)) throw new CodedError('not_found', `${child} was removed`);
    const forget = () => driver.submit({ type: 'forgetMovedCopy', child, data: order.data });
    if (order.step === 'discard') {
      const outcome = await forget();
      if (!outcome.ok) throw new CodedError('unavailable', outcome.error.what);
    }
    const headers = { [MOVE_HEADER]: formatMoveOrder({ ...order, node: rest.join('/') }) };
    const { stream } = await relay.openStream(child, headers);
    // The first report of the copy may have been on its way during the request above. The caller
    // aborts the stream as soon as it has the response, so `end` may never come.
    if (order.step === 'discard') stream.once('close', () => void forget());
    const abort = () => stream.destroy(new Error('the step was aborted'));
    if (signal?.aborted) abort();
    signal?.addEventListener('abort', abort);
    return stream.once('close', () => signal?.removeEventListener('abort', abort));
  }
}
