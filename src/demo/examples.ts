/** The examples of `npm start -- --example NAME`, by name. */
import { ambulance } from './ambulance.ts';
import { camera } from './camera.ts';
import type { DemoExample } from './example.ts';
import { federated } from './federated.ts';
import { vehicle } from './vehicle.ts';

export const DEMO_EXAMPLES: ReadonlyMap<string, DemoExample> = new Map([
  ['ambulance', ambulance],
  ['camera', camera],
  ['federated', federated],
  ['vehicle', vehicle],
]);
