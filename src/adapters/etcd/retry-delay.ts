import { backOffMs } from '../../core/base/back-off.ts';
import { limits } from '../../core/base/limits/limits.ts';

export function retryDelayMs(earlierFailures: number): number {
  return backOffMs(earlierFailures, limits.etcdRetryMinMs, limits.etcdRetryMaxMs);
}
