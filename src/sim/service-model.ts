/**
 * The linearizable model of a service: the number of its desired replicas is one register, however
 * many replicas its orchestrator has.
 */

import type { ClientRequest } from '../core/model/requests.ts';
import type { ServiceSpec } from '../core/model/spec/service.ts';
import type { RequestResult } from '../core/orchestrator/state/changes.ts';
import type { ClientHistory } from './client-history.ts';
import type { Model } from './linearizability.ts';

/** Null if there is no such service, or if it is being deleted. */
export type DesiredReplicas = ServiceSpec['replicas'] | null;

export type ServiceChange =
  | { readonly kind: 'apply'; readonly replicas: ServiceSpec['replicas'] }
  | { readonly kind: 'scale'; readonly replicas: number }
  | { readonly kind: 'delete' };

export type ServiceOp =
  | {
      readonly kind: 'change';
      readonly change: ServiceChange;
      readonly answer: RequestResult | null;
    }
  | { readonly kind: 'read'; readonly replicas: DesiredReplicas };

export type ServiceHistory = ClientHistory<DesiredReplicas, ServiceOp>;

export const serviceModel: Model<DesiredReplicas, ServiceOp> = {
  initial: null,
  step(state, op) {
    if (op.kind === 'read') return op.replicas === state ? [state] : [];
    const { change, answer } = op;
    if (answer !== null && !isPossible(state, change, textOf(answer))) return [];
    if (answer !== null && !answer.ok) return [state]; // a refused request changes nothing
    if (change.kind === 'delete' || (change.kind === 'scale' && state === null)) return [null];
    return [change.replicas];
  },
  changesNothing: (op) => op.kind === 'read' || (op.answer !== null && !op.answer.ok),
  keyOf: (state) => (state === null ? 'no service' : `${state} replicas`),
  describe(op) {
    if (op.kind === 'read') return `read -> ${serviceModel.keyOf(op.replicas)}`;
    const { change, answer } = op;
    const request = change.kind === 'delete' ? 'delete' : `${change.kind} to ${change.replicas}`;
    return `${request} -> ${answer === null ? '?' : textOf(answer)}`;
  },
};

/** Null if the request changes no service. */
export function changeOf(
  request: ClientRequest,
): { readonly service: string; readonly change: ServiceChange } | null {
  switch (request.type) {
    case 'applyService':
      return {
        service: request.name,
        change: { kind: 'apply', replicas: request.spec.replicas },
      };
    case 'scaleService':
      return { service: request.name, change: { kind: 'scale', replicas: request.replicas } };
    case 'deleteService':
      return { service: request.name, change: { kind: 'delete' } };
    default:
      return null;
  }
}

/** The effect of the request, or the code of its refusal. */
export function textOf(answer: RequestResult): string {
  return answer.ok ? answer.value.effect : answer.error.code;
}

function isPossible(state: DesiredReplicas, change: ServiceChange, answer: string): boolean {
  switch (answer) {
    case 'created':
      return change.kind === 'apply' && state === null;
    // A service with an instance for each place cannot be scaled.
    case 'conflict':
      return change.kind === 'scale' && typeof state === 'string';
    case 'not_found':
      return state === null;
    case 'deleted':
      return state !== null;
    case 'changed':
      return state !== null && !(change.kind === 'scale' && state === change.replicas);
    case 'unchanged':
      return change.kind === 'delete' ? state === null : state === change.replicas;
    default:
      return true;
  }
}
