/** The other ways to lose a node or a link. */
import '../../faults/node-loss.test.ts';
