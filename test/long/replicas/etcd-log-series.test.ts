/** More kills of a log in etcd. */
import '../../faults/etcd-log.test.ts';
