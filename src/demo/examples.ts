/** The examples of `npm start -- --example NAME`, by name. */
import { ambulance } from './ambulance.ts';
import type { DemoExample } from './example.ts';
import { federated } from './federated.ts';

export const DEMO_EXAMPLES: ReadonlyMap<string, DemoExample> = new Map([
  ['ambulance', ambulance],
  ['federated', federated],
]);
