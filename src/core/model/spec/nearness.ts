import * as z from 'zod/mini';
import { durationSchema, siteAsClusterSchema } from './fields.ts';

/**
 * The maximum distance between an instance and a service that it uses: the same node, the same
 * site, or a round-trip time in milliseconds.
 */
export const nearnessSchema = z.union(
  [z.enum(['node', 'cluster']), siteAsClusterSchema, durationSchema],
  'expected node, site, or a round trip such as 10ms',
);
export type Nearness = z.output<typeof nearnessSchema>;
