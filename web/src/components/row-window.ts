/** Long lists draw only the rows near their visible part. */
import { useState } from 'preact/hooks';

/** Must match `--row` in tokens.css. */
export const ROW_PX = 34;
/** An upper bound on the number of rows that a list shows at once. */
const VISIBLE_ROWS = 40;
/** Rows before and after the visible ones, so that the Tab key finds the next link. */
const MARGIN_ROWS = 10;

/** A list of at most this many rows is drawn completely, so its rows may differ in height. */
export const WINDOW_ROWS = VISIBLE_ROWS + 2 * MARGIN_ROWS;

export function useRowWindow(count: number) {
  const [scrolledRows, setScrolledRows] = useState(0);
  const first = Math.max(0, Math.min(scrolledRows - MARGIN_ROWS, count - WINDOW_ROWS));
  const end = Math.min(count, first + WINDOW_ROWS);
  return {
    first,
    end,
    beforePx: first * ROW_PX,
    afterPx: (count - end) * ROW_PX,
    onScroll: ({ currentTarget }: { readonly currentTarget: Element }) =>
      setScrolledRows(Math.floor(currentTarget.scrollTop / ROW_PX)),
  };
}
