/** Fetches the CA's advice for the certificates whose check is due, one at a time. */
import type { SecretCipher } from '../../../core/model/spec/secrets.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { RenewalAdvice } from '../core/renewal-advice.ts';
import { issuerOf } from '../core/state.ts';
import { RenewalInfoClient } from './renewal-info.ts';

export interface AdviceCheckComponents {
  readonly advice: RenewalAdvice;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
  readonly state: OrchestratorState;
  readonly cipher: () => SecretCipher | null;
}

/** Never rejects. `allowedHosts` is the value of `TENDRIL_ACME_HOSTS`. */
export async function checkAdvice(
  { advice, cipher, clock, logger, state }: AdviceCheckComponents,
  allowedHosts: string | undefined,
  signal: AbortSignal,
): Promise<void> {
  const readTime = () => ({ nowMs: clock.nowMs(), elapsedMs: clock.elapsedMs() });
  const { ca, directory } = issuerOf(state);
  const client = new RenewalInfoClient({ allowedHosts, ca, clock, signal }, directory);
  let problem: string | undefined;
  for (const certificate of advice.findUnchecked(state, readTime())) {
    const opener = cipher();
    if (!opener || signal.aborted) return;
    try {
      const info = await client.read(JSON.parse(opener.open(certificate.proof.text)).leaf);
      advice.note(certificate, info, readTime());
    } catch (error) {
      problem = String(error);
      advice.note(certificate, null, readTime());
    }
  }
  if (problem && !signal.aborted) logger.warn({ problem }, 'could not ask the CA when to renew');
}
