/** Converts the files of other systems to manifests. */
import { FEATURE_FORMATS } from '../../features/foreign-formats.ts';
import { ok, type Result } from '../base/result.ts';
import type { ForeignFormat } from '../model/foreign-format.ts';
import {
  type EdgeIoFile,
  edgeIoFileSchema,
  isEdgeIoFile,
  serviceFromEdgeIo,
} from '../model/spec/edgeio.ts';
import { type Finding, validate } from '../model/validation.ts';

const edgeIoFormat: ForeignFormat<EdgeIoFile> = {
  matches: isEdgeIoFile,
  schema: edgeIoFileSchema,
  convert: (file) => [serviceFromEdgeIo(file)],
};
const FORMATS: readonly ForeignFormat[] = [edgeIoFormat, ...FEATURE_FORMATS];

/** Returns manifests that are not validated yet, or null if the document has no foreign format. */
export function convertForeign(
  document: unknown,
): Result<readonly unknown[], readonly Finding[]> | null {
  const format = FORMATS.find(({ matches }) => matches(document));
  if (!format) return null;
  const file = validate(format.schema, document);
  return file.ok ? ok(format.convert(file.value)) : file;
}
