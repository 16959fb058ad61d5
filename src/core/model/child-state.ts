/** This file uses no schemas, so that the dashboard can import it. */
import type { ChildView } from './views/views.ts';

export function isConnected({ state }: Pick<ChildView, 'state'>): boolean {
  return state !== 'silent' && state !== 'lost' && state !== 'expected';
}

/** Why a child that is not connected cannot be queried, as the second half of a message. */
export function describeAbsence({ state }: Pick<ChildView, 'state'>): string {
  return state === 'expected' ? 'it has not reconnected yet' : 'it is offline';
}
