/** `tendril up --pair`: a new box checks itself, and joins the active box with its token. */
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod/mini';
import { sleep } from '../../../../async/sleep.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { Logger } from '../../../../ports/logger.ts';
import { readBuiltInHardware } from '../../../../services/enrolment/node/hardware.ts';
import { BOX_IDS, lanAddressOf } from '../../core/addresses.ts';
import { findMachineObstacles } from '../../core/obstacles.ts';
import { exchange } from '../lines.ts';
import { homeOf } from '../paths.ts';
import { readMachineFacts, refuseObstacles } from './machine-facts.ts';
import { PLACEHOLDER } from './moves.ts';
import { findLan, setLanAddress } from './network.ts';
import { dialBox } from './partner-link.ts';
import { boxSchema, createBox, PairFile, parsePairToken, termSchema } from './record.ts';
import { problemOf } from './run.ts';

const RETRY_MS = 3_000;

const welcomeSchema = z.object({ partner: boxSchema, secret: z.string(), term: termSchema });
export type Welcome = z.output<typeof welcomeSchema>;

export interface JoinOptions {
  readonly directory: string;
  readonly token: string | undefined;
  readonly tokenFile: string | undefined;
  readonly device: string | undefined;
  readonly serialFrom: string | undefined;
}

/** Throws if this box cannot pair. Waits for the other box, since the site may be unattended. */
export async function joinPair(
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  { device, directory, serialFrom, token, tokenFile }: JoinOptions,
): Promise<void> {
  const text = tokenFile === undefined ? token : await readFile(tokenFile, 'utf8').catch(() => '');
  const { box: inviter, secret, settings } = parsePairToken(text ?? '');
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const foreign = (await readdir(directory)).filter(
    (name) => ![PLACEHOLDER, 'versions', 'lost+found'].includes(name),
  );
  const oldCopy = join(homeOf(directory), 'mirror');
  const facts = await readMachineFacts({ ...settings, device, directory });
  refuseObstacles(hostname(), [
    ...(directory === settings.directory ? [] : [`it needs --data-dir ${settings.directory}`]),
    ...(foreign.length > 0
      ? [`${directory} has the data of another node; delete it if you no longer need that`]
      : []),
    ...(existsSync(oldCopy) ? [`${oldCopy} has the data of an earlier pair; delete it`] : []),
    ...findMachineObstacles(facts, settings.bytes),
  ]);
  const { privateKey, self } = createBox(await readBuiltInHardware(serialFrom));
  if (self.id === inviter) self.id = (self.id + 1) % BOX_IDS;
  for (let logged = ''; ; await sleep(clock, RETRY_MS)) {
    const lan = findLan(settings.address);
    try {
      if (!lan) throw new CodedError('unavailable', `no interface is in ${settings.address}`);
      await setLanAddress(lan, self.id, true);
      const socket = dialBox(lanAddressOf(inviter), 'invitation', secret);
      const peer = 'the token may have expired or been used, because the other box';
      const welcome = welcomeSchema.parse(
        await exchange(socket, { type: 'join', box: self }, peer),
      );
      const own = { settings, self, privateKey, lan, device, setup: 'create' } as const;
      await PairFile.create({ ...own, ...welcome });
      return logger.info({ partner: welcome.partner.name }, 'joined the pair');
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      const problem = problemOf(error);
      if (problem !== logged) logger.warn({ problem }, 'cannot join the pair; retrying');
      logged = problem;
    }
  }
}
