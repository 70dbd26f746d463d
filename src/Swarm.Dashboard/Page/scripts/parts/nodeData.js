// A node's volumes and snapshots. Measuring reads every directory, so it happens only on request.

import { app } from '../app.js';
import { details, fromLeader } from '../details.js';
import { h } from '../dom.js';
import { bytes, number } from '../format.js';
import { refresh } from '../refresh.js';
import { empty, loaded, stateOf, when } from './basics.js';
import { foreign, hostLink, section } from './jobs.js';
import { table } from './table.js';
import { latestSnapshot, volumeUsers } from './volumes.js';

const measuredAt = new Map();

/** Shows what a node stores, and what would be lost with it. */
export const nodeData = (id) => loaded(fromLeader(`nodes/${encodeURIComponent(id)}/data`), ({ volumes, snapshots, snapshotCount, losses }) => [
  losses.length > 0 && section('Only on this node', null,
    h('ul', null, losses.map((loss) => h('li', null, foreign(loss)))),
    h('p', null, 'Losing the node loses their latest files. To move them, run ', h('code', null, `swarmctl node drain --move-data ${app.cluster.nodes.get(id).name}`), ' while it is up.')),
  section('Local volumes', null, volumes.length === 0 ? empty('No local volumes.') : volumeTable(volumes)),
  section('Snapshots', snapshotCount > snapshots.length && h('span', { class: 'muted' }, `The newest ${number(snapshots.length)} of ${number(snapshotCount)}`),
    snapshots.length === 0 ? empty('No snapshots.') : snapshotTable(snapshots)),
  section('Disk usage', h('button', { type: 'button', onclick: () => measure(id) }, 'Measure'),
    measuredAt.has(id) ? loaded(details(`nodes/${encodeURIComponent(id)}/disk`, measuredAt.get(id)), usageTable) : empty('Measuring stops and resumes nothing.')),
]);

function measure(id) {
  measuredAt.set(id, Date.now());
  refresh();
}

const failure = ({ kind, error }) => [stateOf({ kind: 'bad', text: `${kind} failed` }), h('div', { class: 'small' }, foreign(error))];

const activity = ({ kind, step, target, doneBytes = 0, totalBytes }) => [
  stateOf({ kind: 'busy', text: `${kind}: ${step}` }),
  doneBytes > 0 && ` ${bytes(doneBytes)}`,
  doneBytes > 0 && totalBytes && ` of ${bytes(totalBytes)}`,
  kind === 'move' && [' to ', hostLink(target)],
];

const volumeTable = (rows) => table('node-volumes', 'Local volumes', [
  { title: 'Name', cell: ({ id }) => foreign(id) },
  { title: 'Used by', cell: ({ copy }) => copy && volumeUsers(copy) },
  { title: 'Latest snapshot', cell: ({ copy }) => copy && latestSnapshot(copy) },
  { title: 'Activity', cell: ({ operation }) => operation && (operation.error ? failure(operation) : activity(operation)) },
], rows);

const isDown = (id) => app.cluster.nodes.get(id)?.state === 'down';

const snapshotTable = (rows) => table('node-snapshots', 'Snapshots', [
  { title: 'ID', cell: ({ id }) => h('span', { class: 'mono' }, id) },
  { title: 'Name', cell: ({ name, isAutomatic }) => isAutomatic ? h('span', { class: 'muted' }, 'automatic') : foreign(name) },
  { title: 'Source', cell: ({ source }) => foreign(source) },
  { title: 'Taken', cell: ({ createdAt }) => when(createdAt) },
  { title: 'Size', number: true, cell: (row) => bytes(row.bytes ?? 0) },
  { title: 'Copies', cell: ({ nodes }) => nodes.map((node, i) => [i > 0 && ' and ', hostLink(node), isDown(node) && h('span', { class: 'muted' }, ' (down)')]) },
], rows);

const usageTable = (rows) => rows.length === 0 ? empty('No volumes or workspaces.') : table('node-disk', 'Disk usage', [
  { title: 'Name', cell: ({ id }) => foreign(id) },
  { title: 'Files', number: true, cell: (row) => row.error ? foreign(row.error) : bytes(row.bytes ?? 0) },
  { title: 'Snapshots', number: true, cell: ({ snapshotBytes = 0 }) => bytes(snapshotBytes) },
], rows);
