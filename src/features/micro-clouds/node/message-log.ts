/**
 * Logs the formation messages that this process sends, for `tendril topology check`. A message is
 * logged before it is sent, so that its line precedes the lines of any messages that it causes.
 */
import type { ChildRecord } from '../../../core/model/messages/membership.ts';
import type { DownMessage } from '../../../core/model/messages/messages.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { Uplink } from '../../../ports/uplink.ts';
import type { LoggedMessage } from '../core/protocol/logged-messages.ts';

export function logMessage(logger: Logger, sent: LoggedMessage): void {
  logger.debug({ sent }, 'formation message');
}

export function logSentFormation(logger: Logger, child: ChildRecord, message: DownMessage): void {
  if (message.type !== 'desired' || !message.formation) return;
  logMessage(logger, {
    type: 'formation',
    from: child.isFree || child.kind === 'cluster' ? 'home' : 'cluster',
    child: child.name,
    key: child.publicKeyFingerprint,
    formation: message.formation,
  });
}

/** Wraps the uplink of a formed cluster. `cluster` is undefined for other orchestrators. */
export function logReports(logger: Logger, uplink: Uplink, cluster: number | undefined): Uplink {
  if (cluster === undefined) return uplink;
  return {
    open: (listener) => uplink.open(listener),
    send(message) {
      const { formation: report } = message;
      if (report) logMessage(logger, { type: 'report', cluster, report });
      uplink.send(message);
    },
    reopen: (reason) => uplink.reopen(reason),
    close: () => uplink.close(),
  };
}
