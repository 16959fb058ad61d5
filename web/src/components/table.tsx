/**
 * A table for any number of rows, with a filter and sorting. A long table draws only the rows near
 * its visible part, each on one line, unless it is paged. A long table with a column that wraps is
 * always paged, so that no cause is cut off. On a phone, each row is a card whose cells wrap, so
 * that nothing needs scrolling sideways.
 */
import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { compareNames } from '../state/live.ts';
import { useRowWindow, WINDOW_ROWS } from './row-window.ts';
import { Empty } from './states.tsx';

export interface TableColumn<Row> {
  readonly title: string;
  /** The sort key of a row. The filter searches strings, but not numbers. */
  readonly value: (row: Row) => string | number;
  /** Renders the cell. Defaults to showing the result of `value`. */
  readonly cell?: (row: Row) => ComponentChildren;
  /** A CSS length, such as `8rem`. Columns without a width share the remaining space. */
  readonly width?: string;
  /** Hidden when the table is narrow. */
  readonly isOptional?: boolean;
  /** Wraps even in a long or narrow table, for causes and messages. */
  readonly wraps?: boolean;
}

export interface TableProps<Row> {
  /** A plural noun for the rows, such as `nodes`. Must be unique among the tables of a view. */
  readonly label: string;
  readonly rows: readonly Row[];
  readonly columns: readonly TableColumn<Row>[];
  readonly keyOf: (row: Row) => string | number;
  /** Shown if there are no rows. */
  readonly empty?: ComponentChildren;
  /** Shows the first rows and a button for more, so that cells wrap in a table of any length. */
  readonly isPaged?: boolean;
  /** Replaces the table's own filter box, if the caller filters the rows. */
  readonly toolbar?: ComponentChildren;
}

interface Sorting {
  readonly title: string;
  readonly isDescending: boolean;
}

/** The minimum number of rows for which a table shows its filter box. */
const FILTER_FROM_ROWS = 8;
const PAGE_ROWS = 50;

/** The width at which layout.css changes to the frame for phones. */
const phone = matchMedia('(width < 760px)');
const isPhone = signal(phone.matches);
phone.onchange = () => {
  isPhone.value = phone.matches;
};

export function Table<Row>(props: TableProps<Row>) {
  const { label, rows, columns, keyOf, empty, toolbar } = props;
  const wraps = isPhone.value || columns.some((one) => one.wraps);
  const isPaged = props.isPaged || (wraps && rows.length > WINDOW_ROWS);
  const layout = isPhone.value ? 'cards' : 'wrapping';
  const [filter, setFilter] = useState('');
  const [sorting, setSorting] = useState<Sorting | null>(null);
  const [pageEnd, setPageEnd] = useState(PAGE_ROWS);
  const shown = useMemo(
    () => sortRows(filterRows(rows, columns, filter), columns, sorting),
    [rows, columns, filter, sorting],
  );
  const { first, end, beforePx, afterPx, onScroll } = useRowWindow(isPaged ? 0 : shown.length);
  if (rows.length === 0 && !toolbar) return <>{empty ?? <Empty title={`No ${label}`} />}</>;
  const mayWrap = isPaged || shown.length <= WINDOW_ROWS;
  return (
    <div class={`table ${isPaged ? 'paged' : ''} ${mayWrap ? layout : ''}`}>
      {toolbar ??
        ((rows.length >= FILTER_FROM_ROWS || filter !== '') && (
          <Filter
            label={label}
            filter={filter}
            setFilter={setFilter}
            shown={shown.length}
            all={rows.length}
          />
        ))}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls it */}
      <section class="rows" aria-label={`Table of ${label}`} tabIndex={0} onScroll={onScroll}>
        <table aria-label={label} aria-rowcount={shown.length + 1}>
          <thead>
            <tr aria-rowindex={1}>
              {columns.map((column) => (
                <Heading
                  key={column.title}
                  column={column}
                  sorting={sorting}
                  setSorting={setSorting}
                />
              ))}
            </tr>
          </thead>
          <tbody style={{ '--before': `${beforePx}px`, '--after': `${afterPx}px` }}>
            {shown.slice(first, isPaged ? pageEnd : end).map((row, index) => (
              <tr key={keyOf(row)} aria-rowindex={first + index + 2}>
                {columns.map((column) => (
                  <Cell key={column.title} column={column} row={row} />
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </section>
      {rows.length === 0 && empty}
      {isPaged && shown.length > pageEnd && (
        <button type="button" class="quiet more" onClick={() => setPageEnd(2 * pageEnd)}>
          Show more ({(shown.length - pageEnd).toLocaleString('en')} remaining)
        </button>
      )}
    </div>
  );
}

function Cell<Row>({ column, row }: { readonly column: TableColumn<Row>; readonly row: Row }) {
  const { title, value, cell, isOptional, wraps } = column;
  return (
    <td
      class={`${isOptional ? 'optional' : ''} ${wraps ? 'wraps' : ''}`}
      data-title={title}
      title={cell ? undefined : String(value(row))}
    >
      {(cell ?? value)(row)}
    </td>
  );
}

interface FilterProps {
  readonly label: string;
  readonly filter: string;
  readonly setFilter: (filter: string) => void;
  readonly shown: number;
  readonly all: number;
}

function Filter({ label, filter, setFilter, shown, all }: FilterProps) {
  return (
    <div class="filter">
      <input
        type="search"
        aria-label={`Filter ${label}`}
        placeholder={`Filter ${label}`}
        value={filter}
        onInput={({ currentTarget }) => setFilter(currentTarget.value)}
      />
      <span class="muted">
        {filter !== '' && `${shown.toLocaleString('en')} of `}
        {all.toLocaleString('en')} {label}
      </span>
    </div>
  );
}

interface HeadingProps<Row> {
  readonly column: TableColumn<Row>;
  readonly sorting: Sorting | null;
  readonly setSorting: (sorting: Sorting) => void;
}

function Heading<Row>({ column, sorting, setSorting }: HeadingProps<Row>) {
  const { title, isOptional } = column;
  const width = isPhone.value ? undefined : column.width;
  const direction = sorting?.isDescending ? 'descending' : 'ascending';
  const order = sorting?.title === title ? direction : undefined;
  return (
    <th scope="col" class={isOptional ? 'optional' : undefined} style={{ width }} aria-sort={order}>
      <button
        type="button"
        onClick={() => setSorting({ title, isDescending: order === 'ascending' })}
      >
        {title}
      </button>
    </th>
  );
}

/** Returns the rows that contain every word of the filter, ignoring case. */
function filterRows<Row>(
  rows: readonly Row[],
  columns: readonly TableColumn<Row>[],
  filter: string,
): readonly Row[] {
  const words = filter.toLowerCase().split(' ').filter(Boolean);
  if (words.length === 0) return rows;
  return rows.filter((row) => {
    const texts = columns.map(({ value }) => value(row)).filter((one) => typeof one === 'string');
    const text = texts.join(' ').toLowerCase();
    return words.every((word) => text.includes(word));
  });
}

function sortRows<Row>(
  rows: readonly Row[],
  columns: readonly TableColumn<Row>[],
  sorting: Sorting | null,
): readonly Row[] {
  const column = columns.find(({ title }) => title === sorting?.title);
  if (column === undefined) return rows;
  const sign = sorting?.isDescending ? -1 : 1;
  return rows.toSorted((a, b) => sign * compareValues(column.value(a), column.value(b)));
}

function compareValues(a: string | number, b: string | number): number {
  return typeof a === 'number' && typeof b === 'number' ? a - b : compareNames(`${a}`, `${b}`);
}
