// SPDX-License-Identifier: Apache-2.0
// Routes by URL fragment, such as #/services/ID/logs, so the dashboard works under any base path.

/** Builds a page URL. */
export const to = (...parts) => `#/${parts.map(encodeURIComponent).join('/')}`;

/** Adds query parameters to a URL or API path, skipping empty values. */
export function withQuery(address, values) {
  const query = String(new URLSearchParams(Object.entries(values).filter(([, value]) => value)));
  return query ? `${address}?${query}` : address;
}

/** Parses the fragment into a page name, path segments and query parameters. */
export function route(hash = location.hash) {
  const [path, query = ''] = hash.split('?');
  const [name = '', ...parts] = path.replace(/^#\/?/, '').split('/').filter((part) => part !== '').map(decode);
  return { name, parts, query: Object.fromEntries(new URLSearchParams(query)), address: [name, ...parts].join('/') };
}

/** Navigates to a page. */
export function go(...parts) {
  location.hash = to(...parts);
}

function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
