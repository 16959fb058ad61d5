/** Draws the screens of an xterm.js terminal as an SVG. It is animated by CSS, as GitHub allows. */

const CELL_WIDTH = 9;
const ROW_HEIGHT = 19;
const MARGIN = 16;
const CAPTION_HEIGHT = 38;
/** The ANSI colours of src/cli/output/painter.ts. */
const COLOURS = { 1: 'red', 2: 'green', 3: 'yellow', 6: 'cyan' };
const STYLE = `text { font: 15px ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace; fill: #e3e7ec; white-space: pre }
.bold { font-weight: bold } .dim { fill: #939ca8 }
.red { fill: #ff8078 } .green { fill: #62d384 } .yellow { fill: #e8c15a } .cyan { fill: #66c9dd }`;

/** Returns the markup of each row. Each word has a position, so columns align in any font. */
export function drawRows({ buffer: { active }, rows }) {
  return Array.from({ length: rows }, (_, row) => {
    const line = active.getLine(active.baseY + row);
    const words = [...line.translateToString().matchAll(/\S+/g)].map(({ 0: word, index }) => {
      const cell = line.getCell(index);
      const styles = [COLOURS[cell.getFgColor()], cell.isBold() && 'bold', cell.isDim() && 'dim'];
      const names = styles.filter(Boolean).join(' ');
      return `<tspan x="${index * CELL_WIDTH}"${names && ` class="${names}"`}>${escapeXml(word)}</tspan>`;
    });
    return words.join('');
  });
}

/** Each frame is `{ caption, rows, ms }`. The frames lie side by side, and move through the view. */
export function drawAnimation(frames, size) {
  const width = size.cols * CELL_WIDTH + 2 * MARGIN;
  const height = CAPTION_HEIGHT + size.rows * ROW_HEIGHT + MARGIN;
  const texts = [...new Set(frames.flatMap(({ rows }) => rows))].filter(Boolean);
  const startMs = (index) => frames.slice(0, index).reduce((sum, { ms }) => sum + ms, 0);
  const totalMs = startMs(frames.length);
  const steps = frames.map((_, index) => {
    const percent = ((100 * startMs(index)) / totalMs).toFixed(2);
    return `${percent}% { transform: translateX(${-index * width}px) }`;
  });
  const placeRow = (text, row) =>
    text && `<use href="#r${texts.indexOf(text)}" y="${CAPTION_HEIGHT + (row + 1) * ROW_HEIGHT}"/>`;
  const groups = frames.map(
    ({ caption, rows }, index) =>
      `<g transform="translate(${index * width + MARGIN})"><text y="24" class="bold">$ ${escapeXml(caption)}</text>${rows.map(placeRow).join('')}</g>`,
  );
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">
<title>A recording of the Tendril demo</title>
<style>
${STYLE}
@keyframes play { ${steps.join(' ')} }
@media (prefers-reduced-motion: no-preference) { #frames { animation: play ${totalMs}ms step-end infinite } }
</style>
<defs>
${texts.map((text, index) => `<text id="r${index}">${text}</text>`).join('\n')}
</defs>
<rect width="${width}" height="${height}" fill="#14181d"/>
<rect width="${width}" height="${CAPTION_HEIGHT}" fill="#2a313a"/>
<svg aria-hidden="true"><g id="frames">
${groups.join('\n')}
</g></svg>
</svg>
`;
}

function escapeXml(text) {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
