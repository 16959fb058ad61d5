/** Looks up the positions of users by their address, in a file supplied by the operator. */
import { networkOf } from '../core/base/networks.ts';
import type { Position } from '../core/model/spec/service.ts';

export interface UserPositions {
  /**
   * Returns the position of a network (in the format of core/base/networks.ts), or null if the file
   * does not list it.
   */
  positionOf(network: string): Position | null;
}

/** Looks up a user's position by address. `positions` is null if the operator supplied no file. */
export function locateUser(
  address: string,
  positions: UserPositions | null,
): { readonly address: string; readonly position: Position | null } {
  const network = networkOf(address);
  return { address, position: network === null ? null : (positions?.positionOf(network) ?? null) };
}
