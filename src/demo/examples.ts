/** The examples of `npm start -- --example NAME`, by name. */
import { ambulance } from './ambulance.ts';
import { camera } from './camera.ts';
import { consensus } from './consensus.ts';
import type { DemoExample } from './example.ts';
import { federated } from './federated.ts';
import { vehicle } from './vehicle.ts';

export interface ListedExample extends DemoExample {
  /** The published system whose idea the example shows. */
  readonly source: string;
}

export const DEMO_EXAMPLES: ReadonlyMap<string, ListedExample> = new Map([
  ['ambulance', { ...ambulance, source: 'constellations, c12s (Novi Sad, 2021)' }],
  ['camera', { ...camera, source: 'edgeIO (Munich, 2021)' }],
  ['consensus', { ...consensus, source: 'consensus-based orchestration (Messina, 2024)' }],
  ['federated', { ...federated, source: 'RODS (Oulu, 2023)' }],
  ['vehicle', { ...vehicle, source: 'VineIO (Munich, 2021)' }],
]);
