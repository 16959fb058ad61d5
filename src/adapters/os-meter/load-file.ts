/** A file with the load of the machine, for experiments (VineIO, section 4.1.2). */
import * as z from 'zod/mini';
import { boundedString } from '../../core/base/length-checks.ts';
import { refused } from '../../core/base/result.ts';
import { validate } from '../../core/model/validation.ts';
import type { Logger } from '../../ports/logger.ts';
import { ChangingFile } from './changing-file.ts';

const share = z.number().check(z.minimum(0), z.maximum(1));

const schema = z.strictObject({
  cpu: z.exactOptional(share),
  memory: z.exactOptional(share),
  disk: z.exactOptional(share),
  gpu: z.exactOptional(share),
  architecture: z.exactOptional(boundedString(32).check(z.minLength(1))),
});

export class LoadFile extends ChangingFile<z.output<typeof schema>> {
  constructor(logger: Logger, path: string) {
    super(logger, {
      path,
      initial: {},
      parse: (text) => {
        const given = validate(schema, JSON.parse(text));
        if (given.ok) return given;
        return refused(given.error.map(({ field, message }) => `${field}: ${message}`).join('; '));
      },
    });
  }
}
