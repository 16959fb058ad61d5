/** Runs the tests of `test:fast` on the version of Node that the packages contain. */
import { dirname } from 'node:path';
import { ARCHITECTURES } from '../packages/architectures.mjs';
import { downloadNode, inspectNode, NODE_VERSION } from '../packages/node.mjs';
import { run } from './run.mjs';

/** Resolves with the exit code. */
export async function testOnPackagedNode(filters) {
  let node;
  try {
    node = findPackagedNode().files.get('bin/node');
  } catch (error) {
    process.stderr.write(
      `Node ${NODE_VERSION} for ${process.arch} is missing (${error.message}).\nAdd an installation of it to TENDRIL_TEST_NODES.\n`,
    );
    return 1;
  }
  const path = `PATH=${dirname(node)}:${process.env.PATH}`;
  const command = [node, 'scripts/test.mjs', '--fast', '--only', 'tests', ...filters];
  return await run('env', ['-u', 'TENDRIL_TEST_SERIES', path, ...command]);
}

/** Accepts only the exact version, because minor releases have changed the behaviour of TLS. */
export function findPackagedNode() {
  const isOwn = ({ cpu }) => cpu === process.arch;
  const named = process.env.TENDRIL_TEST_NODES?.split(':').map(inspectNode);
  return (
    named?.find(({ architecture, version }) => isOwn(architecture) && version === NODE_VERSION) ??
    downloadNode(ARCHITECTURES.find(isOwn))
  );
}
