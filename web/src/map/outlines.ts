/** The outlines of the world as SVG paths. scripts/steps/outlines.mjs projects them. */
export interface Outlines {
  /** The width and height of the world in the units of the paths. */
  readonly size: number;
  readonly land: string;
  readonly borders: string;
}

/** Lines from west to east. Similar numbers are stored together, because they compress better. */
interface EncodedLines {
  /** How far east of the previous line each line starts. */
  readonly gaps: readonly number[];
  /** How far from the top each line starts. */
  readonly tops: readonly number[];
  readonly steps: string;
}

declare const WORLD_OUTLINES: string;

const { borders, land, size } = JSON.parse(WORLD_OUTLINES);

export const outlines: Outlines = {
  size,
  land: decodePath(land, 'z'),
  borders: decodePath(borders, ''),
};

function decodePath({ gaps, tops, steps }: EncodedLines, end: string): string {
  let x = 0;
  return steps
    .split('#')
    .map((line, index) => {
      x += gaps[index] ?? 0;
      const start = `${x} ${tops[index]}`;
      const codes = [...line].map((step) => step.charCodeAt(0) - 36);
      return `M${start}l${codes.map((code) => (code % 2 ? -code - 1 : code) / 2).join(' ')}${end}`;
    })
    .join('');
}
