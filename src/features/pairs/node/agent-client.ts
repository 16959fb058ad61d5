/** The requests with which the node, and `tendril pair`, reach the agent on their box. */
import type { PairStatus } from '../../../core/model/sites/pair.ts';
import { dial } from '../../../io/dial.ts';
import type { PairOrder, PairResponse } from '../core/schema.ts';
import type { PairRecord } from './box/record.ts';
import { exchange } from './lines.ts';
import { AGENT_SOCKET } from './paths.ts';

/** What the node needs to know. */
export interface AgentState {
  readonly status: Omit<PairStatus, 'sinceMs'>;
  readonly secretHash: string;
  /** Whether the node should stop its instances, because the mirror is about to be unmounted. */
  readonly wantsQuiet: boolean;
}

type Call<Request, Response = void> = (request: Request) => Response;

/** The agent may be of another version than its node, so these only gain optional fields. */
export interface AgentCalls {
  /** Responds once the state differs from `known`, or after a minute. */
  readonly watch: Call<{ readonly known?: AgentState | undefined }, AgentState>;
  readonly started: Call<{ readonly software: string }>;
  readonly witnessed: Call<{ readonly witness: string; readonly parent: PairRecord['parent'] }>;
  readonly unwitnessed: Call<{ readonly problem: string }>;
  readonly quiet: Call<object>;
  readonly status: Call<object, PairResponse>;
  readonly invite: Call<object, string>;
  readonly configure: Call<{ readonly offline: NonNullable<PairOrder['offline']> }>;
  readonly switch: Call<object>;
  readonly unpair: Call<object>;
  readonly discard: Call<object>;
  readonly takeOver: Call<object>;
  /** Resolves once a standby that is present runs this version. */
  readonly upgradeStandby: Call<{ readonly version: string }>;
  /** Reboots a standby that has run for longer than this. Returns what is still awaited. */
  readonly rebootStandby: Call<{ readonly uptimeMs: number }, string | null>;
}

export async function callAgent<Type extends keyof AgentCalls>(
  type: Type,
  request: Parameters<AgentCalls[Type]>[0],
  signal?: AbortSignal,
): Promise<ReturnType<AgentCalls[Type]>> {
  const socket = dial({ path: AGENT_SOCKET, ...(signal && { signal }) });
  // The cast is safe, because only root can listen on this socket.
  return (await exchange(socket, { ...request, type }, "the pair's agent")) as never;
}
