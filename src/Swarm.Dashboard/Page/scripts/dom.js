// SPDX-License-Identifier: Apache-2.0
// A virtual DOM: describes elements as plain objects and patches the document to match. Elements are reused when only their
// content changes, so focus, selection and scroll position survive live updates.

const described = Symbol('description');
const dispose = Symbol('dispose');
const svg = 'http://www.w3.org/2000/svg';
const noProps = Object.freeze({});
const flags = new Set(['checked', 'disabled', 'selected']);

/**
 * Creates a virtual node.
 * @param {string} tag The tag name.
 * @param {object?} props Attributes and event handlers such as `onclick`. `key` identifies the element among its siblings. `style` is
 * an object of CSS properties. `host` is a function that populates the new element itself and may return a cleanup function,
 * which runs when the element is removed. Changing `key` creates a new host.
 * @param {...any} children Virtual nodes and strings. Arrays are flattened and empty values skipped.
 */
export function h(tag, props, ...children) {
  return { tag, props: props ?? noProps, key: props?.key, children: flatten(children, []) };
}

/** Patches an element's content to match the virtual nodes. */
export function render(container, ...children) {
  const focused = document.activeElement;
  const hosts = [];
  updateChildren(container, flatten(children, []), hosts);
  for (const node of hosts) node[dispose] = node[described].props.host(node) ?? null;
  // A moved element loses focus.
  if (focused && focused !== document.activeElement && container.contains(focused)) focused.focus({ preventScroll: true });
}

function flatten(children, into) {
  for (const child of children) {
    if (Array.isArray(child)) flatten(child, into);
    else if (child !== null && child !== undefined && child !== false && child !== true && child !== '') {
      into.push(typeof child === 'object' ? child : String(child));
    }
  }
  return into;
}

function updateChildren(parent, children, hosts) {
  const keyed = findKeyed(parent, children);
  let place = parent.firstChild;
  for (const child of children) {
    const known = child.key === undefined ? findUnkeyed(place) : keyed.get(child.key);
    if (child.key !== undefined) keyed.delete(child.key);
    if (known && matches(known, child)) {
      if (known === place) place = place.nextSibling;
      else parent.insertBefore(known, place);
      update(known, child, hosts);
    } else {
      parent.insertBefore(create(child, parent.namespaceURI, hosts), place);
    }
  }

  while (place) {
    const next = place.nextSibling;
    remove(place);
    place = next;
  }
}

// Collects keyed elements, removing stale ones so the rest don't have to move.
function findKeyed(parent, children) {
  const keyed = new Map();
  const wanted = new Set();
  for (const child of children) if (child.key !== undefined) wanted.add(child.key);
  for (let node = parent.firstChild; node;) {
    const next = node.nextSibling;
    const key = node[described]?.key;
    if (key !== undefined) {
      if (wanted.has(key)) keyed.set(key, node);
      else remove(node);
    }
    node = next;
  }
  return keyed;
}

function findUnkeyed(place) {
  while (place && place[described]?.key !== undefined) place = place.nextSibling;
  return place;
}

function matches(node, child) {
  return typeof child === 'string' ? node.nodeType === Node.TEXT_NODE : node[described]?.tag === child.tag;
}

function create(child, namespace, hosts) {
  if (typeof child === 'string') return document.createTextNode(child);
  const node = child.tag === 'svg' || namespace === svg ? document.createElementNS(svg, child.tag) : document.createElement(child.tag);
  setProps(node, noProps, child.props);
  node[described] = child;
  if (child.props.host) hosts.push(node);
  else updateChildren(node, child.children, hosts);
  setValue(node, child);
  return node;
}

function update(node, child, hosts) {
  if (typeof child === 'string') {
    if (node.data !== child) node.data = child;
    return;
  }

  const before = node[described];
  if (before === child) return;
  setProps(node, before.props, child.props);
  node[described] = child;
  if (!child.props.host) updateChildren(node, child.children, hosts);
  setValue(node, child);
}

// Options must exist before one can be selected. Skip unchanged values, because setting one moves the caret.
function setValue(node, child) {
  if (!('value' in child.props)) return;
  const value = String(child.props.value ?? '');
  if (node.value !== value) node.value = value;
}

function remove(node) {
  if (node.nodeType === Node.ELEMENT_NODE) {
    node[dispose]?.();
    for (const inner of node.querySelectorAll('[data-host]')) inner[dispose]?.();
  }
  node.remove();
}

function setProps(node, before, after) {
  for (const name in before) if (!(name in after)) setProp(node, name, before[name], undefined);
  for (const name in after) if (after[name] !== before[name] || flags.has(name)) setProp(node, name, before[name], after[name]);
}

function setProp(node, name, before, value) {
  if (name === 'key' || name === 'value') return;
  if (name === 'host') {
    node.dataset.host = '';
  } else if (name.startsWith('on')) {
    node[name] = value ?? null;
  } else if (name === 'style') {
    for (const property in before) if (!value || !(property in value)) node.style.removeProperty(property);
    for (const property in value) node.style.setProperty(property, value[property]);
  } else if (flags.has(name)) {
    node[name] = value ?? false;
  } else if (value === null || value === undefined || value === false) {
    node.removeAttribute(name);
  } else {
    node.setAttribute(name, value === true ? '' : value);
  }
}
