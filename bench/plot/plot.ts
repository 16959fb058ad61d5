/**
 * Line plots and bar plots as SVG, with axes, units and a legend. They can be read without colour.
 */
import { must } from '../../src/core/base/assert.ts';
import { type Axis, type Scale, scaleOf, tickText } from './scale.ts';
import { element, line, type PlotColour, path, svgDocument, text } from './svg.ts';

export interface LegendEntry {
  readonly name: string;
  readonly colour: PlotColour;
  readonly isDashed?: boolean;
}

export interface Series extends LegendEntry {
  readonly points: readonly (readonly [number, number])[];
}

/** A labelled cross, for example a goal. */
export interface Mark {
  readonly x: number;
  readonly y: number;
  readonly text: string;
}

export interface LinePlot {
  readonly title: string;
  readonly x: Axis;
  readonly y: Axis;
  readonly series: readonly Series[];
  /** Default: an entry for each series. */
  readonly legend?: readonly LegendEntry[];
  readonly marks?: readonly Mark[];
  /** Vertical lines, called t1, t2 and so on. Their texts are below the plot. */
  readonly moments?: readonly Omit<Mark, 'y'>[];
  /** Draws a dot at each point. */
  readonly hasDots?: boolean;
}

export interface Bar {
  readonly value: number;
  /** The confidence interval, or the lowest and the highest run. */
  readonly low: number;
  readonly high: number;
}

export interface BarPlot {
  readonly title: string;
  readonly y: Axis;
  readonly series: readonly { readonly name: string; readonly colour: PlotColour }[];
  /** One bar for each series; null if it has no value. */
  readonly groups: readonly { readonly name: string; readonly bars: readonly (Bar | null)[] }[];
  /** Horizontal lines, for example a goal. */
  readonly levels?: readonly { readonly value: number; readonly text: string }[];
  readonly note: string;
}

const WIDTH = 760;
const HEIGHT = 400;
const MARGIN = { left: 78, right: 24, top: 78, bottom: 62 } as const;
const DASHES = '6 4';
const LEGEND_LINE = 26;

export function linePlot(plot: LinePlot): string {
  const { x, y } = scales(plot.x, plot.y);
  const lines = plot.series.map(({ colour, isDashed, points }) => {
    const pixels = points.map(([pointX, pointY]) => [x.at(pointX), y.at(pointY)] as const);
    const dots = plot.hasDots
      ? pixels.map(([cx, cy]) => element('circle', { cx, cy, r: 3.5, class: `f${colour}` }))
      : [];
    return [
      path(pixels, {
        class: `line s${colour}`,
        ...(isDashed ? { 'stroke-dasharray': DASHES } : {}),
      }),
      ...dots,
    ].join('');
  });
  const crosses = (plot.marks ?? []).map((mark) => {
    const [cx, cy] = [x.at(mark.x), y.at(mark.y)];
    return [
      path(
        [
          [cx - 5, cy - 5],
          [cx + 5, cy + 5],
        ],
        { class: 'mark' },
      ),
      path(
        [
          [cx - 5, cy + 5],
          [cx + 5, cy - 5],
        ],
        { class: 'mark' },
      ),
      textBeside(cx, cy + 4, mark.text),
    ].join('');
  });
  const tickTexts = x.ticks.map((tick) =>
    text(x.at(tick), HEIGHT - MARGIN.bottom + 18, tickText(tick), {
      class: 'small',
      'text-anchor': 'middle',
    }),
  );
  const grid = x.ticks.map((tick) =>
    line(x.at(tick), MARGIN.top, x.at(tick), HEIGHT - MARGIN.bottom, { class: 'grid' }),
  );
  const labelY = HEIGHT - (plot.moments ? 28 : 14);
  const label = text((MARGIN.left + WIDTH - MARGIN.right) / 2, labelY, plot.x.label, {
    'text-anchor': 'middle',
  });
  return svgDocument(WIDTH, HEIGHT, plot.title, [
    ...grid,
    ...titleAndVerticalAxis(plot.title, plot.y, y),
    ...tickTexts,
    label,
    legend(plot.legend ?? plot.series, (colour, isDashed, left, middle) =>
      line(left, middle, left + LEGEND_LINE, middle, {
        class: `line s${colour}`,
        ...(isDashed ? { 'stroke-dasharray': DASHES } : {}),
      }),
    ),
    ...(plot.moments ? momentLines(plot.moments, x) : []),
    ...lines,
    ...crosses,
  ]);
}

function momentLines(moments: NonNullable<LinePlot['moments']>, scale: Scale): string[] {
  const centred = { class: 'small', 'text-anchor': 'middle' };
  const lines = moments.flatMap(({ x }, index) => [
    line(scale.at(x), MARGIN.top, scale.at(x), HEIGHT - MARGIN.bottom, {
      class: 'level',
      'stroke-dasharray': '2 3',
    }),
    text(scale.at(x), MARGIN.top - 5, `t${index + 1}`, centred),
  ]);
  const note = moments.map((moment, index) => `t${index + 1} ${moment.text}`).join(', ');
  return [...lines, text(WIDTH / 2, HEIGHT - 7, note, centred)];
}

export function barPlot(plot: BarPlot): string {
  const y = scaleOf(plot.y, HEIGHT - MARGIN.bottom, MARGIN.top);
  const groupWidth = (WIDTH - MARGIN.left - MARGIN.right) / plot.groups.length;
  const barWidth = Math.min(44, (groupWidth * 0.78) / plot.series.length);
  const groups = plot.groups.map(({ name, bars }, at) => {
    const middle = MARGIN.left + (at + 0.5) * groupWidth;
    const barElements = bars.map((bar, index) => {
      if (bar === null) return '';
      const left = middle + (index - bars.length / 2) * barWidth;
      const top = y.at(bar.value);
      const { colour } = must(plot.series[index], 'a series');
      const centre = left + barWidth / 2;
      return [
        element('rect', {
          x: left + 1,
          y: top,
          width: barWidth - 2,
          height: HEIGHT - MARGIN.bottom - top,
          class: `f${colour}`,
        }),
        line(centre, y.at(bar.low), centre, y.at(bar.high), { class: 'whisker' }),
        line(centre - 4, y.at(bar.low), centre + 4, y.at(bar.low), { class: 'whisker' }),
        line(centre - 4, y.at(bar.high), centre + 4, y.at(bar.high), { class: 'whisker' }),
        text(
          centre,
          y.at(bar.high) - 5,
          tickText(Number(bar.value.toPrecision(bar.value < 0.1 ? 1 : 2))),
          {
            class: 'tiny',
            'text-anchor': 'middle',
          },
        ),
      ].join('');
    });
    // Neighbouring names would overlap, so every second one is a line lower.
    const under = HEIGHT - MARGIN.bottom + (at % 2 === 0 ? 16 : 30);
    return `${barElements.join('')}${text(middle, under, name, { class: 'small', 'text-anchor': 'middle' })}`;
  });
  return svgDocument(WIDTH, HEIGHT, plot.title, [
    ...titleAndVerticalAxis(plot.title, plot.y, y),
    legend(plot.series, (colour, _, left, middle) =>
      element('rect', { x: left + 8, y: middle - 6, width: 12, height: 12, class: `f${colour}` }),
    ),
    ...groups,
    ...(plot.levels ?? []).flatMap((level) => [
      line(MARGIN.left, y.at(level.value), WIDTH - MARGIN.right, y.at(level.value), {
        class: 'level',
        'stroke-dasharray': DASHES,
      }),
      text(WIDTH - MARGIN.right, y.at(level.value) - 4, level.text, {
        class: 'small',
        'text-anchor': 'end',
      }),
    ]),
    text((MARGIN.left + WIDTH - MARGIN.right) / 2, HEIGHT - 10, plot.note, {
      class: 'small faint',
      'text-anchor': 'middle',
    }),
  ]);
}

function scales(horizontal: Axis, vertical: Axis): { readonly x: Scale; readonly y: Scale } {
  return {
    x: scaleOf(horizontal, MARGIN.left, WIDTH - MARGIN.right),
    y: scaleOf(vertical, HEIGHT - MARGIN.bottom, MARGIN.top),
  };
}

/** The title and the vertical axis. */
function titleAndVerticalAxis(title: string, axis: Axis, y: Scale): readonly string[] {
  const [left, right, bottom] = [MARGIN.left, WIDTH - MARGIN.right, HEIGHT - MARGIN.bottom];
  const middle = (MARGIN.top + bottom) / 2;
  return [
    text(16, 26, title, { class: 'title' }),
    ...y.ticks.map((tick) => line(left, y.at(tick), right, y.at(tick), { class: 'grid' })),
    ...y.ticks.map((tick) =>
      text(left - 8, y.at(tick) + 4, tickText(tick), { class: 'small', 'text-anchor': 'end' }),
    ),
    line(left, bottom, right, bottom, { class: 'axis' }),
    text(22, middle, axis.label, {
      'text-anchor': 'middle',
      transform: `rotate(-90 22 ${middle})`,
    }),
  ];
}

type LegendSymbol = (colour: PlotColour, isDashed: boolean, left: number, middle: number) => string;

/** Mean width of a letter, in pixels. */
const LETTER_WIDTH = 6.9;

/** On the left of the point if there is no room on its right. */
function textBeside(x: number, y: number, content: string): string {
  const isAtEdge = x + 9 + content.length * LETTER_WIDTH > WIDTH;
  return isAtEdge
    ? text(x - 9, y, content, { class: 'small', 'text-anchor': 'end' })
    : text(x + 9, y, content, { class: 'small' });
}

function legend(entries: readonly LegendEntry[], drawSymbol: LegendSymbol): string {
  let left = 16;
  return entries
    .map(({ name, colour, isDashed = false }) => {
      const entry = `${drawSymbol(colour, isDashed, left, 50)}${text(left + LEGEND_LINE + 6, 54, name)}`;
      left += LEGEND_LINE + 6 + name.length * LETTER_WIDTH + 18;
      return entry;
    })
    .join('');
}

/** More steps would not be visible. */
const STEPS_MAX = 400;

/** The cumulative distribution of the samples, in percent, as the points of a step function. */
export function cumulativeShares(
  samples: readonly number[],
): readonly (readonly [number, number])[] {
  const sorted = samples.toSorted((a, b) => a - b);
  const steps = Math.min(STEPS_MAX, sorted.length);
  return Array.from({ length: steps }, (_, step) => {
    const value = must(sorted[Math.ceil(((step + 1) * sorted.length) / steps) - 1], 'a sample');
    return [
      [value, (step * 100) / steps],
      [value, ((step + 1) * 100) / steps],
    ] as const;
  }).flat();
}
