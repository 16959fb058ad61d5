/** A file with the current position of a moving machine, for example from its GPS receiver. */
import { parsePosition } from '../../core/base/position.ts';
import { ok, refused } from '../../core/base/result.ts';
import type { Position } from '../../core/model/spec/service.ts';
import type { Logger } from '../../ports/logger.ts';
import { ChangingFile } from './changing-file.ts';

export class PositionFile extends ChangingFile<Position | undefined> {
  constructor(logger: Logger, path: string) {
    super(logger, {
      path,
      initial: undefined,
      parse: (text) => {
        const position = parsePosition(text);
        return position ? ok(position) : refused('expected LATITUDE,LONGITUDE such as 48.25,11.65');
      },
    });
  }
}
