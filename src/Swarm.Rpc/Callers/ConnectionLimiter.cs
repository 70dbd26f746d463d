// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc.Internal;

/// <summary>
/// Chooses which connection to evict when a limit is exceeded: the oldest one from the source that has the most. This keeps one source from
/// crowding out others and gives new connections time to make a few calls. Not thread-safe.
/// </summary>
/// <param name="max">The maximum number of connections.</param>
internal sealed class ConnectionLimiter(int max)
{
    private readonly Dictionary<long, (ulong Source, LinkedListNode<long> Node)> _connections = [];
    private readonly Dictionary<ulong, LinkedList<long>> _sources = [];

    /// <summary>Gets the number of connections.</summary>
    public int Count => _connections.Count;

    /// <summary>Adds a connection.</summary>
    /// <param name="connection">The connection ID. IDs must increase monotonically.</param>
    /// <param name="source">The source of the connection.</param>
    /// <returns>The evicted connection, which the caller must close, or null if the limit was not exceeded.</returns>
    public long? Add(long connection, ulong source)
    {
        if (!_sources.TryGetValue(source, out LinkedList<long>? ids))
        {
            ids = [];
            _sources.Add(source, ids);
        }

        _connections.Add(connection, (source, ids.AddLast(connection)));
        if (Count <= max)
        {
            return null;
        }

        long excess = _sources.Values.MaxBy(static s => (s.Count, -s.First!.Value))!.First!.Value;
        Remove(excess);
        return excess;
    }

    /// <summary>Removes a connection, if it is still present.</summary>
    public void Remove(long connection)
    {
        if (_connections.Remove(connection, out (ulong Source, LinkedListNode<long> Node) found))
        {
            LinkedList<long> ids = _sources[found.Source];
            ids.Remove(found.Node);
            if (ids.Count == 0)
            {
                _sources.Remove(found.Source);
            }
        }
    }
}
