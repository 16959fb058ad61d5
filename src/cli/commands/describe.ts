/** `tendril describe KIND NAME` */
import type { Command } from 'commander';
import { CodedError } from '../../core/model/errors.ts';
import {
  describeOperation,
  describeTopology,
} from '../../features/micro-clouds/cli/describe-topology.ts';
import { describeRun } from '../../features/tasks/cli/describe-run.ts';
import { withClient } from '../connect.ts';
import { describeChild, describeInstance, describeResource, describeService } from '../describe.ts';
import { DESCRIBABLE, type KindName, kindNames, parseReferences, resourceKind } from '../kinds.ts';
import { fullNameIn } from '../namespaces.ts';
import { addExamples } from '../options.ts';
import type { Shell } from '../shell.ts';
import { cellContext } from './get.ts';

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('describe')
    .description(
      'Shows the details of a resource, an instance, a node or a cluster, with its recent events. ' +
        `For an instance without a node, it shows why each candidate was rejected.\n\nKinds: ${kindNames(DESCRIBABLE)}.`,
    )
    .argument('<kind>', 'kind, or KIND/NAME')
    .argument('[names...]', 'names; a node of a cluster is CLUSTER/NODE');
  addExamples(command, 'tendril describe service web', 'tendril describe node garching/n2').action(
    async (kind: string, names: string[], _flags: unknown, called: Command) => {
      const references = parseReferences([kind, ...names], DESCRIBABLE);
      if (references.length === 0)
        throw new CodedError('invalid_request', `a name is missing: tendril describe ${kind} NAME`);
      await withClient(shell, called, async (client) => {
        const context = cellContext(shell, 'wide');
        for (const [index, reference] of references.entries()) {
          if (index > 0) shell.stdout.write('\n');
          shell.stdout.write(
            await describeOne(reference.kind, fullNameIn(client, reference.kind, reference.name)),
          );
        }

        function describeOne(of: KindName, name: string): Promise<string> {
          if (of === 'service') return describeService(client, name, context);
          if (of === 'instance') return describeInstance(client, name, context);
          if (of === 'node' || of === 'cluster') return describeChild(client, of, name, context);
          if (of === 'run')
            return client.runs.get(name).then((found) => describeRun(found, context));
          if (of === 'topology') return describeTopology(client, name, context);
          if (of === 'operation')
            return client.operation(name).then((found) => describeOperation(found, context));
          return describeResource(client, resourceKind(of), name, context);
        }
      });
    },
  );
}
