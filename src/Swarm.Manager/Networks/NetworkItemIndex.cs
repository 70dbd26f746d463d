// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Indexes tasks, services and nodes by the networks on which they have addresses. Not thread-safe.</summary>
internal sealed class NetworkItemIndex
{
    private static readonly NetworkItemKey Last = new((Api.Ext.NetworkChange.ItemOneofCase)int.MaxValue, "");

    private readonly Dictionary<NetworkItemKey, NetworkItem> _items = [];
    private readonly Dictionary<string, SortedSet<NetworkItemKey>> _byNetwork = new(StringComparer.Ordinal);

    /// <summary>Returns an item, or null if it does not exist.</summary>
    public NetworkItem? Get(NetworkItemKey key) => _items.GetValueOrDefault(key);

    /// <summary>Returns the items in a network, in order.</summary>
    /// <param name="network">The network ID.</param>
    /// <param name="after">The key to start after. By default, all items are returned.</param>
    public IEnumerable<NetworkItemKey> Find(string network, NetworkItemKey after = default) =>
        _byNetwork.TryGetValue(network, out SortedSet<NetworkItemKey>? keys)
            ? keys.GetViewBetween(after, Last).Where(key => key != after)
            : [];

    /// <summary>Sets, replaces or removes an item.</summary>
    /// <param name="item">The item, or null to remove it.</param>
    /// <returns>The IDs of the affected networks, or an empty list if nothing changed.</returns>
    public IReadOnlyList<string> Set(NetworkItemKey key, NetworkItem? item)
    {
        NetworkItem? before = _items.GetValueOrDefault(key);
        if (before is null ? item is null : item is not null && before.HasSameContent(item))
        {
            return [];
        }

        IReadOnlyList<string> old = before?.Networks ?? [];
        foreach (string network in old)
        {
            RemoveFrom(network, key);
        }

        if (item is null)
        {
            _items.Remove(key);
            return old;
        }

        _items[key] = item;
        foreach (string network in item.Networks)
        {
            if (!_byNetwork.TryGetValue(network, out SortedSet<NetworkItemKey>? keys))
            {
                keys = [];
                _byNetwork.Add(network, keys);
            }

            keys.Add(key);
        }

        return [.. old.Union(item.Networks, StringComparer.Ordinal)];
    }

    /// <summary>Removes everything.</summary>
    public void Clear()
    {
        _items.Clear();
        _byNetwork.Clear();
    }

    private void RemoveFrom(string network, NetworkItemKey key)
    {
        SortedSet<NetworkItemKey> keys = _byNetwork[network];
        keys.Remove(key);
        if (keys.Count == 0)
        {
            _byNetwork.Remove(network);
        }
    }
}
