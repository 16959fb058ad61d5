/** The other ways to partition replicas. */
import './replicas-partition.test.ts';
