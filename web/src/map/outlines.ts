/** The outlines of the world as SVG paths. scripts/steps/outlines.mjs projects them. */
export interface Outlines {
  /** The width and height of the world in the units of the paths. */
  readonly size: number;
  readonly land: string;
  readonly borders: string;
}

declare const WORLD_OUTLINES: string;

export const outlines: Outlines = JSON.parse(WORLD_OUTLINES);
