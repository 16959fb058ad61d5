/** Where users are, by their address. An operator gives a file with this data. */
import { networkOf } from '../core/base/networks.ts';
import type { Position } from '../core/model/spec/service.ts';

export interface UserPositions {
  /** `network`: as in core/base/networks.ts. Null: the file does not know it. */
  positionOf(network: string): Position | null;
}

/** `positions`: null if the operator gave no file. */
export function locateUser(
  address: string,
  positions: UserPositions | null,
): { readonly address: string; readonly position: Position | null } {
  const network = networkOf(address);
  return { address, position: network === null ? null : (positions?.positionOf(network) ?? null) };
}
