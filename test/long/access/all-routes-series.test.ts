/** Every route, for the other kinds of user. */
import '../../security/all-routes.test.ts';
