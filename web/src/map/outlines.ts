/** The outlines of the world as SVG paths. scripts/steps/outlines.mjs projects them. */
export interface Outlines {
  /** The width and height of the world in the units of the paths. */
  readonly size: number;
  readonly land: string;
  readonly borders: string;
}

declare const WORLD_OUTLINES: string;

const { borders, land, size }: Outlines = JSON.parse(WORLD_OUTLINES);

export const outlines: Outlines = {
  size,
  land: decodePath(land, 'z'),
  borders: decodePath(borders, ''),
};

function decodePath(lines: string, end: string): string {
  return lines
    .split('#')
    .map((line) => {
      const [start, steps = ''] = line.split('!');
      const codes = [...steps].map((step) => step.charCodeAt(0) - 36);
      return `M${start}l${codes.map((code) => (code % 2 ? -code - 1 : code) / 2).join(' ')}${end}`;
    })
    .join('');
}
