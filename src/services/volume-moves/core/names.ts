/** The names that an idle node needs, without the schemas of moves. */

/** The header of a stream that carries a `MoveOrder`. */
export const MOVE_HEADER = 'tendril-volume-move';
/** Exists only while the node has a marked copy. */
export const MARKS_DOCUMENT = 'moves.json';
