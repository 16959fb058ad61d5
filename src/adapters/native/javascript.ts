/** The runtime `javascript`, which runs an ES module from the spec with tendril's own Node. */
import { assert } from '../../core/base/assert.ts';
import { linkInWorkFolder } from './instance-files.ts';
import type { Launcher } from './launcher.ts';
import { OwnNode } from './own-node.ts';
import { writeScript } from './script-file.ts';

const FILE = '.main.mjs';

export function prepareJavaScript(node = new OwnNode()): Launcher['prepare'] {
  return async ({ spec }, runAs) => {
    assert(spec.runtime === 'javascript', `${spec.runtime} at the javascript runtime`);
    const { folders, hostPath, user } = runAs;
    const script = writeScript(FILE, spec.script, runAs);
    // The flags make Node resolve imports relative to the link instead of its target, so the module
    // can import the files and artifacts in its working folder.
    linkInWorkFolder(hostPath(folders.work), FILE, script, user);
    return {
      executable: await node.pathFor(runAs),
      args: ['--preserve-symlinks', '--preserve-symlinks-main', FILE, ...spec.args],
      workingDir: folders.work,
    };
  };
}
