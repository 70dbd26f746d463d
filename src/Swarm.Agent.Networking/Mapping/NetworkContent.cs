// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking;

/// <summary>
/// The network state received from the managers. After a reconnect, the previous state is kept until the new stream delivers a full
/// snapshot. Performs no I/O and is not thread-safe.
/// </summary>
internal sealed class NetworkContent
{
    private Items _current = new();

    // Buffers a new stream's snapshot until it is complete.
    private Items? _incoming;

    // Docker Engine containers, which come from gossip rather than from the managers.
    private Items _engines = new();

    /// <summary>Whether a full snapshot has been received or loaded from disk.</summary>
    public bool IsKnown { get; private set; }

    /// <summary>The networks, ordered by ID. Treat them as read-only.</summary>
    public IReadOnlyCollection<NodeNetwork> Networks => _current.Networks.Values;

    /// <summary>The nodes, ordered by ID. Treat them as read-only.</summary>
    public IReadOnlyCollection<NetworkHost> Hosts => _current.Hosts.Values;

    /// <summary>The tasks, ordered by ID. Treat them as read-only.</summary>
    public IReadOnlyCollection<NetworkTask> Tasks => _current.Tasks.Values;

    /// <summary>The services, ordered by ID. Treat them as read-only.</summary>
    public IReadOnlyCollection<NetworkService> Services => _current.Services.Values;

    /// <summary>The nodes, followed by the Docker Engines.</summary>
    public IEnumerable<NetworkHost> AllHosts => Hosts.Concat(_engines.Hosts.Values);

    /// <summary>The tasks, followed by the Docker Engine containers.</summary>
    public IEnumerable<NetworkTask> AllTasks => Tasks.Concat(_engines.Tasks.Values);

    public NodeNetwork? FindNetwork(string id) => _current.Networks.GetValueOrDefault(id);

    public NetworkTask? FindTask(string id) => _current.Tasks.GetValueOrDefault(id);

    /// <summary>Applies a message from the stream.</summary>
    /// <param name="message">The message, which must not be modified afterward.</param>
    /// <returns>True if the state changed. Always false while a new stream's snapshot is incomplete.</returns>
    public bool Update(NetworkChanges message)
    {
        if (message.Number == 1)
        {
            _incoming = new Items();
        }

        Items items = _incoming ?? _current;
        foreach (NetworkChange change in message.Changes)
        {
            items.Apply(change);
        }

        if (_incoming is null)
        {
            return message.Changes.Count > 0;
        }

        if (!message.IsComplete)
        {
            return false;
        }

        _current = _incoming;
        _incoming = null;
        IsKnown = true;
        return true;
    }

    /// <summary>Replaces the Docker Engines and their containers.</summary>
    /// <param name="items">The items, whose IDs must not collide with those from the managers.</param>
    public void SetEngines(IEnumerable<NetworkChange> items)
    {
        _engines = new Items();
        foreach (NetworkChange item in items)
        {
            _engines.Apply(item);
        }
    }

    /// <summary>Gets the Docker Engines and their containers.</summary>
    public IEnumerable<NetworkChange> GetEngines() =>
        _engines
            .Hosts.Values.Select(static h => new NetworkChange { Host = h })
            .Concat(_engines.Tasks.Values.Select(static t => new NetworkChange { Task = t }));

    /// <summary>Creates a full snapshot of the state from the managers, followed by the Docker Engines and their containers.</summary>
    public NetworkChanges ToMessage()
    {
        var message = new NetworkChanges { Number = 1, IsComplete = true };
        message.Changes.AddRange(Networks.Select(static n => new NetworkChange { Network = n }));
        message.Changes.AddRange(Hosts.Select(static h => new NetworkChange { Host = h }));
        message.Changes.AddRange(Tasks.Select(static t => new NetworkChange { Task = t }));
        message.Changes.AddRange(Services.Select(static s => new NetworkChange { Service = s }));
        message.Changes.AddRange(GetEngines());
        return message;
    }

    /// <summary>Resets to a known, empty state.</summary>
    public void Clear()
    {
        _current = new Items();
        _incoming = null;
        _engines = new Items();
        IsKnown = true;
    }

    private sealed class Items
    {
        public SortedDictionary<string, NodeNetwork> Networks { get; } = new(StringComparer.Ordinal);

        public SortedDictionary<string, NetworkHost> Hosts { get; } = new(StringComparer.Ordinal);

        public SortedDictionary<string, NetworkTask> Tasks { get; } = new(StringComparer.Ordinal);

        public SortedDictionary<string, NetworkService> Services { get; } = new(StringComparer.Ordinal);

        public void Apply(NetworkChange change)
        {
            switch (change.ItemCase)
            {
                case NetworkChange.ItemOneofCase.Network when change.Network.Network is { } network:
                    Set(Networks, network.Id, change.Network, change.IsRemoved);
                    break;
                case NetworkChange.ItemOneofCase.Host:
                    Set(Hosts, change.Host.Id, change.Host, change.IsRemoved);
                    break;
                case NetworkChange.ItemOneofCase.Task:
                    Set(Tasks, change.Task.Id, change.Task, change.IsRemoved);
                    break;
                case NetworkChange.ItemOneofCase.Service:
                    Set(Services, change.Service.Id, change.Service, change.IsRemoved);
                    break;
                default:
                    // Ignore unknown item types from newer managers.
                    break;
            }
        }

        private static void Set<T>(SortedDictionary<string, T> items, string id, T item, bool isRemoved)
        {
            if (isRemoved)
            {
                items.Remove(id);
            }
            else
            {
                items[id] = item;
            }
        }
    }
}
