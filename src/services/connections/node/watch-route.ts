/**
 * Closes a direct session after the removal of the other node or of its site
 * (connections/revoke-on-removal). Both ends do this, because either may be the stolen one.
 */
import type { Duplex } from 'node:stream';
import type { KeptTunnel } from '../../../adapters/streams/kept-tunnel.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CHECK_ROUTE } from '../../../core/model/messages/connections.ts';
import type { Clock } from '../../../ports/clock.ts';
import { isRefusal } from './list-targets.ts';

interface RouteWatchComponents {
  readonly clock: Clock;
  /** The tunnel to this node's orchestrator. */
  readonly tunnel: KeptTunnel;
}

/** Only a refusal closes the session, which has to keep working while orchestrators are offline. */
export function watchRoute(
  { clock, tunnel }: RouteWatchComponents,
  route: string,
  session: Duplex,
): void {
  let cancelTimer = (): void => undefined;
  const checkLater = (): void => {
    if (!session.destroyed) cancelTimer = clock.startTimer(limits.routeCheckMs, () => void check());
  };
  const check = async (): Promise<void> => {
    checkLater();
    try {
      const { stream } = await (await tunnel.get()).open({ [CHECK_ROUTE]: route });
      stream.resume().end();
    } catch (error) {
      if (isRefusal(error)) session.destroy();
    }
  };
  session.once('close', () => cancelTimer());
  checkLater();
}
