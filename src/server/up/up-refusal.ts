/** Reports that the orchestrator refuses a member, for example because the node was removed. */
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import type { Uplink } from '../../ports/uplink.ts';

/** The longest that a starting node waits for the orchestrator's first response. */
const FIRST_RESPONSE_MS = 2_000;

export interface RefusalAwareUplink {
  /** Wraps the uplink to log refusals before its listener is called. */
  readonly uplink: Uplink;
  /** Whether the first response is a refusal. Call this after `uplink.open`. */
  isRefused(): Promise<boolean>;
}

export function observeRefusals(
  components: { readonly clock: Clock; readonly logger: Logger },
  uplink: Uplink,
  onChanged?: (isRefused: boolean) => void,
): RefusalAwareUplink {
  const { clock, logger } = components;
  let wasRefused = false;
  let answered: (isRefused: boolean) => void = () => {};
  const firstResponse = new Promise<boolean>((resolve) => {
    answered = resolve;
  });
  return {
    uplink: {
      open: (listener) =>
        uplink.open({
          opened: () => {
            wasRefused = false;
            answered(false);
            onChanged?.(false);
            listener.opened();
          },
          received: (message) => listener.received(message),
          closed: (reason, silentMs) => {
            const isRefused = reason.includes('(not_a_member)');
            if (isRefused && !wasRefused)
              logger.error(
                { problem: reason },
                'the orchestrator rejects this node, so it gets no work',
              );
            if (isRefused) onChanged?.(true);
            wasRefused = isRefused;
            // Ignore a refusal from a follower: it is not final, and the uplink immediately tries
            // the next replica.
            if (!reason.includes('(not_leading)')) answered(isRefused);
            listener.closed(reason, silentMs);
          },
        }),
      send: (message) => uplink.send(message),
      reopen: (reason) => uplink.reopen(reason),
      close: () => uplink.close(),
    },
    async isRefused() {
      const cancel = clock.startTimer(FIRST_RESPONSE_MS, () => answered(false));
      const isRefused = await firstResponse;
      cancel();
      return isRefused;
    },
  };
}
