// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using ItemKind = Swarm.Api.Ext.NetworkChange.ItemOneofCase;

namespace Swarm.Manager.Tests.Networking;

/// <summary>Models a node that applies network messages, and checks the invariants that nodes rely on.</summary>
internal sealed class NetworkReceiver
{
    private SortedDictionary<string, NetworkChange>? _newState;
    private ulong _number;

    /// <summary>The current items, keyed by KIND/ID.</summary>
    public SortedDictionary<string, NetworkChange> Items { get; private set; } = new(StringComparer.Ordinal);

    /// <summary>Starts a new stream. The node keeps its items until the first complete message arrives.</summary>
    public void StartStream()
    {
        _newState = new SortedDictionary<string, NetworkChange>(StringComparer.Ordinal);
        _number = 0;
    }

    public void Apply(NetworkChanges message)
    {
        Assert.Equal(++_number, message.Number);
        SortedDictionary<string, NetworkChange> items = _newState ?? Items;
        foreach (NetworkChange change in message.Changes)
        {
            (string id, NetworkChange onlyId) = IdOf(change);
            string key = $"{change.ItemCase}/{id}";
            if (change.IsRemoved)
            {
                Assert.Equal(onlyId, change);
                items.Remove(key);
            }
            else
            {
                items[key] = change;
            }
        }

        if (message.IsComplete && _newState is not null)
        {
            Items = _newState;
            _newState = null;
        }
    }

    public NetworkTask? FindTask(string id) => Items.GetValueOrDefault($"{ItemKind.Task}/{id}")?.Task;

    public NetworkService? FindService(string id) => Items.GetValueOrDefault($"{ItemKind.Service}/{id}")?.Service;

    private static (string Id, NetworkChange OnlyId) IdOf(NetworkChange change)
    {
        var onlyId = new NetworkChange { IsRemoved = true };
        switch (change.ItemCase)
        {
            case ItemKind.Network:
                onlyId.Network = new NodeNetwork { Network = new Network { Id = change.Network.Network.Id } };
                return (change.Network.Network.Id, onlyId);
            case ItemKind.Host:
                onlyId.Host = new NetworkHost { Id = change.Host.Id };
                return (change.Host.Id, onlyId);
            case ItemKind.Task:
                onlyId.Task = new NetworkTask { Id = change.Task.Id };
                return (change.Task.Id, onlyId);
            default:
                onlyId.Service = new NetworkService { Id = change.Service.Id };
                return (change.Service.Id, onlyId);
        }
    }
}
