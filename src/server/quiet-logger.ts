/** Limits the log lines about each subject, so that no hostile node or program fills the disk. */

import { remember } from '../core/base/collections/remember.ts';
import { TokenBucket } from '../core/base/token-bucket.ts';
import type { Clock } from '../ports/clock.ts';
import type { Logger } from '../ports/logger.ts';

/** After a burst of this many lines about one subject, the rate drops to one per second. */
const BURST = 50;
const SUBJECTS_MAX = 4_096;

/**
 * Wraps `logger` to rate-limit lines that have a `subject`, `child` or `instance` field. The first
 * line after a gap reports how many were dropped.
 */
export function quietLogger(logger: Logger, clock: Clock): Logger {
  const subjects = new Map<string, { readonly lines: TokenBucket; omitted: number }>();
  const limited =
    (level: keyof Logger): Logger['info'] =>
    (fields, message) => {
      const subject = fields.subject ?? fields.child ?? fields.instance;
      if (typeof subject !== 'string') {
        logger[level](fields, message);
        return;
      }
      const nowMs = clock.elapsedMs();
      const entry = subjects.get(subject) ?? {
        lines: new TokenBucket({ burst: BURST, oneEachMs: 1_000, nowMs }),
        omitted: 0,
      };
      remember(subjects, subject, entry, SUBJECTS_MAX);
      if (!entry.lines.take(nowMs)) {
        entry.omitted++;
        return;
      }
      const { omitted } = entry;
      entry.omitted = 0;
      logger[level](omitted === 0 ? fields : { ...fields, linesLeftOut: omitted }, message);
    };
  return {
    debug: limited('debug'),
    info: limited('info'),
    warn: limited('warn'),
    error: limited('error'),
  };
}
