/** The examples of `npm start -- --example NAME`, by name. */
import type { DemoExample } from './example.ts';
import { federated } from './federated.ts';

export const DEMO_EXAMPLES: ReadonlyMap<string, DemoExample> = new Map([['federated', federated]]);
