/** How sites keep a copy of their parent's revocations. Nodes do not get these fields. */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { MessageFeature } from '../../../core/model/messages/feature-fields.ts';

const revocations = z.optional(z.array(boundedString(64)).check(maxItems(limits.revocations)));

export const recoveryFields = {
  /** The digest of the site's copy, unless the copy is empty. */
  hello: { revocationsDigest: z.optional(boundedString(64)) },
  /** The site's copy, sent with its inventory. */
  report: { revocations },
  /** Sent to a site whose copy is outdated. */
  desired: { revocations },
};

export interface ReportedRevocations {
  readonly revocationsDigest?: string | undefined;
}

export const recoveryMessages: MessageFeature = {
  createReporter: () => ({
    hello: ({ revocationsDigest }) => (revocationsDigest ? { revocationsDigest } : {}),
    takeChanges: () => null,
  }),
};
