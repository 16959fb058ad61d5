/** Keeps the result and the log of each long test file, for one state of the code and one Node. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.mjs';

const FOLDER = '.test-results';

/** With these variables, a file runs other cases than usual, or only some of them. */
const SETTINGS = [
  'TENDRIL_JOURNEY_ROUNDS',
  'TENDRIL_JOURNEY_SEEDS',
  'TENDRIL_TEST_FILES',
  'TENDRIL_TEST_SEED',
];

export class StoredResults {
  /** What is being tested. */
  revision = findRevision();
  #folder = join(FOLDER, `${this.revision}-node-${process.version}`);

  constructor() {
    mkdirSync(join(root, this.#folder), { recursive: true });
  }

  /** The path of a file about `test`, relative to the checkout. */
  locate(test, extension) {
    const name = test.path.replace(/^test\/long\/|\.test\.ts$/g, '').replaceAll('/', '.');
    return join(this.#folder, `${name}.${extension}`);
  }

  /** Returns null if the test has not run to its end. */
  read(test) {
    const path = join(root, this.locate(test, 'json'));
    return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : null;
  }

  /** Returns false if the checkout has changed, because the result may then be that of other code. */
  write(test, result) {
    if (findRevision() !== this.revision) return false;
    const path = join(root, this.locate(test, 'json'));
    writeFileSync(`${path}.draft`, JSON.stringify(result), { flush: true });
    renameSync(`${path}.draft`, path);
    return true;
  }
}

/** The commit, followed by a hash of the uncommitted changes and the settings, if any. */
function findRevision() {
  const git = (...words) =>
    execFileSync('git', words, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 30 });
  const commit = git('rev-parse', 'HEAD').slice(0, 12);
  const changes = git('diff', '--binary', '--no-ext-diff', 'HEAD');
  const untracked = git('ls-files', '-z', '--others', '--exclude-standard');
  const settings = SETTINGS.flatMap((name) => (process.env[name] ? [name, process.env[name]] : []));
  if (changes + untracked + settings.join() === '') return commit;
  const hash = createHash('sha256').update(changes).update(untracked).update(settings.join());
  for (const path of untracked.split('\0').map((name) => join(root, name)))
    if (lstatSync(path, { throwIfNoEntry: false })?.isFile()) hash.update(readFileSync(path));
  return `${commit}+${hash.digest('hex').slice(0, 8)}`;
}
