/**
 * Lets any HTTP client post a file to /v1/apply: a manifest or the file of another system, in JSON
 * or YAML. The parsers turn the file into the route's usual body, so rate limits and validation
 * treat both alike.
 */
import type { FastifyRequest } from 'fastify';
import { FairQueue } from '../async/fair-queue.ts';
import { limits } from '../core/base/limits/limits.ts';
import { convertForeign } from '../core/kinds/convert-foreign.ts';
import { CodedError } from '../core/model/errors.ts';
import { CLI_ONLY_FORMATS } from '../features/foreign-formats.ts';
import type { YamlDocument } from '../formats/yaml-documents.ts';
import type { Api } from './context.ts';
import { invalid } from './errors.ts';
import { parseJson } from './request-body.ts';

/** Replaces the body parsers of `scope`. */
export function acceptFiles(scope: Api): void {
  const turns = new FairQueue({ schedule: setImmediate });
  scope.removeAllContentTypeParsers();
  scope.addContentTypeParser(
    'application/json',
    { parseAs: 'string' },
    async (_request: FastifyRequest, text: string) => {
      const value = parseJson(text);
      const isManifest = typeof value === 'object' && value !== null && 'apiVersion' in value;
      if (isManifest || convertForeign(value)) return { resources: manifestsOf({ value }) };
      checkFormat(value);
      return value;
    },
  );
  // Every other type counts as YAML, because curl and wget label a file as a form by default.
  scope.addContentTypeParser(
    '*',
    { parseAs: 'string' },
    async ({ headers, principal }: FastifyRequest, text: string) => {
      if (headers['content-type']?.startsWith('multipart/'))
        throw invalid(
          'Content-Type',
          'send the file as the body, as with curl --data-binary @FILE',
        );
      if (Buffer.byteLength(text) > limits.requestYamlBytes)
        throw new CodedError(
          'too_large',
          `the maximum for YAML is ${limits.requestYamlBytes} bytes; send JSON as application/json, or use tendril apply`,
        );
      const { parseYamlDocuments } = await import('../formats/yaml-documents.ts');
      // Parse one file per turn of the event loop, however many arrive together.
      // No aliases, because they would let a file expand beyond the limit.
      const documents = await turns.run(() => parseYamlDocuments('body', text, 0), principal.name);
      if (!documents.ok) throw new CodedError('invalid_manifest', '', documents.error);
      if (documents.value.length === 0) throw invalid('', 'the body is empty');
      return { resources: documents.value.flatMap(manifestsOf) };
    },
  );
}

function manifestsOf({
  placeOf,
  value,
}: Pick<YamlDocument, 'value'> & Partial<YamlDocument>): readonly unknown[] {
  const converted = convertForeign(value);
  if (converted === null) {
    checkFormat(value);
    return [value];
  }
  if (converted.ok) return converted.value;
  const details = converted.error.map(({ field, message, path }) => ({
    field,
    message,
    ...placeOf?.(path, true),
  }));
  throw new CodedError('invalid_manifest', '', details);
}

function checkFormat(document: unknown): void {
  const format = CLI_ONLY_FORMATS.find(({ matches }) => matches(document));
  if (format)
    throw invalid('', `the API does not accept ${format.name} files; use tendril apply -f FILE`);
}
