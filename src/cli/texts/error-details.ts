/** The details of an error as text. */
import type { ErrorDetail } from '../../core/model/errors.ts';

/** Formats an error detail in the style of a compiler: `web.yaml:7:5: spec.resources.cpu: ...`. */
export function formatDetail(detail: ErrorDetail): string {
  const place =
    detail.file === undefined
      ? ''
      : `${[detail.file, detail.line, detail.column].filter((part) => part !== undefined).join(':')}: `;
  // A path parameter such as `:name` is a command argument, not a field that the user wrote.
  const isField = detail.field !== '' && !detail.field.startsWith(':');
  return `${place}${isField ? `${detail.field}: ` : ''}${detail.message}`;
}
