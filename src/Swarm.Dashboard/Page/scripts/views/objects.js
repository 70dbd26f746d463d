// SPDX-License-Identifier: Apache-2.0
// Pages for the objects services use: networks, secrets and configs, and volumes.

import { app } from '../app.js';
import { polled } from '../details.js';
import { h } from '../dom.js';
import { byName, count } from '../format.js';
import { badge, empty, heading, loaded, names, panel, when } from '../parts/basics.js';
import { table } from '../parts/table.js';
import { latestSnapshot, volumeUsers } from '../parts/volumes.js';
import { to } from '../router.js';

const muted = (text) => h('span', { class: 'muted' }, text);
const usersOf = (row) => row.services.map((id) => app.cluster.services.get(id)).filter(Boolean);

const name = {
  title: 'Name',
  sort: (row) => row.name,
  cell: (row) => h('div', null, row.name, row.remarks.map((text) => [' ', badge(text)]), row.problem && h('p', { class: 'error small' }, row.problem)),
};
const stack = { title: 'Stack', sort: (row) => row.stack ?? '', cell: (row) => row.stack && h('a', { href: to('stacks', row.stack) }, row.stack) };
const driver = { title: 'Driver', sort: (row) => row.driver ?? '', cell: (row) => row.driver };
const created = { title: 'Created', sort: (row) => -new Date(row.createdAt ?? 0), cell: (row) => when(row.createdAt) };
const users = {
  title: 'Used by',
  sort: (row) => row.services.length,
  cell: (row) => row.services.length === 0 ? muted('none') : h('span', null, names(usersOf(row), 'service', ({ id }) => to('services', id))),
};
const subnets = { title: 'Subnets', cell: (row) => row.subnets && h('span', { class: 'mono' }, row.subnets) };
const place = { title: 'Kind', sort: (row) => Number(row.isLocal ?? 0), cell: (row) => row.isLocal ? 'local' : 'cluster' };

// A service is listed even before it has created its volume, so it doesn't come from the copies.
const volumeUsage = {
  ...users,
  cell(row) {
    const others = row.copies
      .map((found) => ({ ...found, users: found.users.filter((user) => user.kind !== 'service') }))
      .filter((found) => found.users.length > 0);
    return others.length === 0 ? users.cell(row) : h('div', null, row.services.length > 0 && users.cell(row), others.map(volumeUsers));
  },
};

// Snapshots belong to a name, so the copies that have one have the same.
const snapshot = {
  title: 'Latest snapshot',
  cell: ({ copies }) => copies.length > 0
    && latestSnapshot(copies.find((found) => found.savedAt) ?? copies.find((found) => found.isLastCopy) ?? copies[0]),
};

const copy = ({ nodeId, node, slots, isNodeLost }) => h('p', null,
  app.cluster.nodes.has(nodeId)
    ? [h('a', { href: to('nodes', nodeId, 'data') }, node), isNodeLost && ' (down)']
    : `${node}, which has left the cluster`,
  slots.length > 0 && muted(` holds data for ${slots.join(', ')}`));

// Only a local volume is mounted by all of a service's tasks. A cluster volume group gives each task one volume.
const nodes = {
  title: 'Nodes',
  cell(row) {
    if (row.copies.length > 0) return h('div', null, row.copies.map(copy));
    const ids = row.services.flatMap((id) => app.cluster.tasksOf(id)).filter((task) => task.state === 'running').map((task) => task.node);
    const found = [...new Set(row.isLocal ? ids : row.nodes)].map((id) => app.cluster.nodes.get(id)).filter(Boolean);
    return found.length === 0 ? muted('none') : h('span', null, names(found, 'node', ({ id }) => to('nodes', id)));
  },
};

const kinds = {
  networks: { title: 'Networks', noun: 'network', columns: [name, driver, subnets, users, stack, created] },
  secrets: { title: 'Secrets', noun: 'secret', columns: [name, users, stack, created] },
  configs: { title: 'Configs', noun: 'config', columns: [name, users, stack, created] },
  volumes: { title: 'Volumes', noun: 'volume', columns: [name, place, driver, volumeUsage, nodes, snapshot, stack] },
};

function objectTable(kind, rows, without) {
  const { title, noun, columns } = kinds[kind];
  return rows.length === 0
    ? empty(`Create a ${noun} with `, h('code', null, `swarmctl ${noun} create`), ', or define one in a Compose file.')
    : table(kind, title, columns.filter((column) => column !== without), rows.toSorted((a, b) => byName(a.name, b.name)));
}

function page(shown, remark) {
  const known = polled('objects');
  const { title } = kinds[shown[0]];
  return {
    title,
    content: [
      heading({ title, words: [known.data && `${shown.map((kind) => count(known.data[kind].length, kinds[kind].noun)).join(' and ')}. `, remark] }),
      loaded(known, (data) => shown.map((kind) => panel(shown.length > 1 && kinds[kind].title, objectTable(kind, data[kind])))),
    ],
  };
}

/** Renders the network list. */
export const networksView = () => page(['networks']);

/** Renders the secret and config lists. */
export const secretsView = () => page(['secrets', 'configs'], 'The dashboard never shows their values.');

/** Renders the volume list. */
export const volumesView = () => page(['volumes'], 'With the local driver, each node has its own data.');

/** Shows the objects that belong to a stack, or that its services use. */
export const stackObjects = (owner) => loaded(polled('objects'), (data) => {
  const [networks, secrets, configs, volumes] = Object.keys(kinds).map((kind) => {
    const rows = data[kind].filter((row) => row.stack === owner || usersOf(row).some((service) => service.stack === owner));
    return rows.length > 0 && panel(kinds[kind].title, objectTable(kind, rows, stack));
  });
  return [networks, (secrets || configs) && h('div', { class: 'columns' }, secrets, configs), volumes];
});
