// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// Indexes all networks and the owners of their addresses. Derived entirely from stored objects, so every leader builds the same index. Not
/// thread-safe.
/// </summary>
/// <param name="waiting">Signaled on any change that may unblock waiting objects.</param>
/// <param name="enqueue">Queues an object for rechecking when it needs different networks or has an address conflict.</param>
internal sealed class NetworkIndex(WaitingList waiting, Action<NumberOwner> enqueue)
{
    /// <summary>The wait key for objects that need a subnet or VXLAN ID.</summary>
    public const string AnyNetwork = "networks";

    // Windows does not support VXLAN IDs in the VLAN ID range, so automatic allocation starts above it.
    private const uint FirstVxlanId = 4096;

    private readonly SortedDictionary<string, AllocatedNetwork> _entries = new(StringComparer.Ordinal);

    /// <summary>The creation time of the object being loaded at the start of a term, or null once loading is complete.</summary>
    public DateTimeOffset? CreatedAt { get; set; }

    public SubnetPools Subnets { get; } = new();

    public NumberPool VxlanIds { get; } = new(24, FirstVxlanId, NetworkObjects.MaxVxlanId);

    /// <summary>The ingress network, or null if there is none.</summary>
    public AllocatedNetwork? Ingress { get; private set; }

    public AllocatedNetwork? Find(string id) => _entries.GetValueOrDefault(id);

    /// <summary>Adds or updates a network. Returns true if its allocation changed.</summary>
    public bool SetNetwork(Network network)
    {
        AllocatedNetwork entry = GetOrAdd(network.Id);
        Network? before = entry.Network;
        entry.Network = network;
        Ingress ??= network.IsIngress() ? entry : null;
        bool isNew = !ReferenceEquals(before?.Ipam, network.Ipam) || !ReferenceEquals(before?.DriverState, network.DriverState);
        if (isNew && (entry.Subnets.Count == 0 || !entry.IsUsed))
        {
            Unload(entry);
            Load(entry, network);
        }

        waiting.Signal(network.Id);
        waiting.Signal(entry.Name);
        if (network.IsIngress())
        {
            waiting.Signal(NetworkObjects.Ingress);
        }

        return isNew;
    }

    public void RemoveNetwork(string id)
    {
        if (Find(id) is not { } entry)
        {
            return;
        }

        entry.Network = null;
        if (Ingress == entry)
        {
            Ingress = _entries.Values.FirstOrDefault(static e => e.Network?.IsIngress() ?? false);
        }

        foreach (string nodeId in entry.AttachedNodes)
        {
            enqueue(new NumberOwner(ObjectKind.Node, nodeId));
        }

        RemoveIfUnused(entry);
    }

    private static IEnumerable<uint> ReadVxlanIds(Network network)
    {
        string? list = null;
        network.DriverState?.Options.TryGetValue(NetworkObjects.VxlanIdsOption, out list);
        foreach (string text in (list ?? "").Split(','))
        {
            if (
                uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint number)
                && number <= NetworkObjects.MaxVxlanId
            )
            {
                yield return number;
            }
        }
    }

    private static bool IsRequested(AddressRange range, Network network) =>
        network.Spec?.Ipam?.Configs.Any(c => AddressRange.TryParse(c.Subnet) == range) ?? false;

    private AllocatedNetwork GetOrAdd(string id)
    {
        if (!_entries.TryGetValue(id, out AllocatedNetwork? entry))
        {
            entry = new AllocatedNetwork(id);
            _entries.Add(id, entry);
        }

        return entry;
    }

    // Attachments embed the whole network, which lets a new leader recover the subnets of a removed network whose tasks are still running.
    private AllocatedNetwork? GetOrLoad(NetworkAttachment attachment)
    {
        if (attachment.Network is not { Id.Length: > 0 } network || network.IsNodeLocal())
        {
            return null;
        }

        if (Find(network.Id) is { } known)
        {
            return known;
        }

        AllocatedNetwork entry = GetOrAdd(network.Id);
        Load(entry, network);
        return entry;
    }

    private void Load(AllocatedNetwork entry, Network network)
    {
        entry.Subnets = Subnet.Create(network);
        bool hasConflict = false;
        foreach (Subnet subnet in entry.Subnets)
        {
            hasConflict |= Subnets.Overlaps(subnet.Range) && !IsRequested(subnet.Range, network);
            Subnets.Add(subnet.Range, CreatedAt);
        }

        entry.VxlanIds = network.IsNodeLocal() ? [] : [.. ReadVxlanIds(network)];
        var owner = new NumberOwner(ObjectKind.Network, entry.Id);
        foreach (uint id in entry.VxlanIds)
        {
            hasConflict |= !VxlanIds.Claim(id, owner, CreatedAt);
        }

        entry.SetConflict(hasConflict);
        if (hasConflict)
        {
            enqueue(owner);
        }
    }

    private void Unload(AllocatedNetwork entry)
    {
        foreach (Subnet subnet in entry.Subnets)
        {
            Subnets.Remove(subnet.Range);
        }

        foreach (uint id in entry.VxlanIds)
        {
            VxlanIds.Release(id, new NumberOwner(ObjectKind.Network, entry.Id));
        }

        if (entry.Subnets.Count + entry.VxlanIds.Count > 0)
        {
            entry.Subnets = [];
            entry.VxlanIds = [];
            waiting.Signal(AnyNetwork);
        }
    }

    private void RemoveIfUnused(AllocatedNetwork entry)
    {
        if (entry.Network is null && !entry.IsUsed)
        {
            Unload(entry);
            _entries.Remove(entry.Id);
        }
    }

    private const string NodesSuffix = "/nodes";

    // The tasks that hold addresses, which they keep until they have stopped.
    private readonly Dictionary<string, ClusterTask> _tasks = new(StringComparer.Ordinal);

    // The networks used by each node's tasks.
    private readonly Dictionary<string, SortedSet<string>> _needs = new(StringComparer.Ordinal);

    /// <summary>Gets the wait key for a specific address.</summary>
    public static string AddressKey(string networkId, string address) => $"{networkId}/{address.Split('/')[0]}";

    /// <summary>
    /// Gets the wait key for nodes and preassigned tasks that need any address on a network. Other tasks use the network ID as their key.
    /// </summary>
    public static string NodesKey(string networkId) => networkId + NodesSuffix;

    /// <summary>Gets the wait key for services that need any address on a network.</summary>
    public static string ServicesKey(string networkId) => networkId + "/services";

    /// <summary>Checks whether objects waiting on a key could make progress, to avoid needlessly retrying many tasks.</summary>
    /// <param name="nodes">The number of nodes in the cluster.</param>
    public bool CanUnblock(string key, int nodes)
    {
        if (Find(key) is { } network)
        {
            return network.HasCapacity(network.GetReserve(nodes, 1));
        }

        return !key.EndsWith(NodesSuffix, StringComparison.Ordinal)
            || Find(key[..^NodesSuffix.Length]) is not { } ofNodes
            || ofNodes.HasCapacity(0);
    }

    /// <summary>Gets the IDs of the networks used by a node's tasks.</summary>
    public IReadOnlyCollection<string> GetNeeds(string nodeId) => _needs.TryGetValue(nodeId, out SortedSet<string>? needs) ? needs : [];

    public bool HasTask(string id) => _tasks.ContainsKey(id);

    /// <summary>Updates a task that holds addresses. Pass null to release them once it has stopped.</summary>
    public void SetTask(string id, ClusterTask? task)
    {
        _tasks.Remove(id, out ClusterTask? before);
        if (task is not null)
        {
            _tasks.Add(id, task);
        }

        // Most task updates change only the state.
        bool isMoved = before is null || task is null || before.NodeId != task.NodeId;
        bool isChanged = !ReferenceEquals(before?.Networks, task?.Networks);
        if (!isMoved && !isChanged)
        {
            return;
        }

        var owner = new NumberOwner(ObjectKind.Task, id);
        foreach (NetworkAttachment attachment in task?.Networks ?? [])
        {
            if (GetOrLoad(attachment) is { } entry)
            {
                SetNeed(task!.NodeId, entry.Id, entry.AddTask(task.NodeId), isNeeded: true);
                Claim(entry, isChanged ? attachment.Addresses : [], owner);
            }
        }

        foreach (NetworkAttachment attachment in before?.Networks ?? [])
        {
            if (attachment.Network is { } network && !network.IsNodeLocal() && Find(network.Id) is { } entry)
            {
                SetNeed(before!.NodeId, entry.Id, entry.RemoveTask(before.NodeId), isNeeded: false);
                Release(entry, isChanged ? attachment.Addresses : [], owner, task?.Networks);
            }
        }
    }

    /// <summary>Records a stopped task's addresses to delay their reuse.</summary>
    public void RememberTask(ClusterTask task)
    {
        foreach (NetworkAttachment attachment in task.Networks)
        {
            foreach (string address in attachment.Addresses)
            {
                if (
                    Find(attachment.Network?.Id ?? "") is { } entry
                    && Subnet.TryFind(entry.Subnets, address, out Subnet? subnet, out UInt128 number)
                )
                {
                    subnet.Numbers.Remember(number, CreatedAt);
                }
            }
        }
    }

    /// <summary>Updates a node's load balancer addresses.</summary>
    public void SetNode(Node? before, Node? node)
    {
        if (ReferenceEquals(before?.Attachments, node?.Attachments))
        {
            return;
        }

        var owner = new NumberOwner(ObjectKind.Node, (node ?? before)!.Id);
        foreach (NetworkAttachment attachment in node?.Attachments ?? [])
        {
            if (GetOrLoad(attachment) is { } entry)
            {
                entry.Attach(owner.Id);
                Claim(entry, attachment.Addresses, owner);
                Signal(entry);
            }
        }

        foreach (NetworkAttachment attachment in before?.Attachments ?? [])
        {
            if (Find(attachment.Network?.Id ?? "") is { } entry)
            {
                if (!(node?.Attachments.Any(a => a.Network?.Id == entry.Id) ?? false))
                {
                    entry.Detach(owner.Id);
                }

                Release(entry, attachment.Addresses, owner, node?.Attachments);
            }
        }
    }

    /// <summary>Updates a service's virtual IPs.</summary>
    public void SetService(Service? before, Service? service)
    {
        if (ReferenceEquals(before?.Endpoint, service?.Endpoint))
        {
            return;
        }

        var owner = new NumberOwner(ObjectKind.Service, (service ?? before)!.Id);
        foreach (Endpoint.Types.VirtualIP ip in service?.Endpoint?.VirtualIps ?? [])
        {
            if (Find(ip.NetworkId) is { } entry)
            {
                Claim(entry, [ip.Addr], owner);
            }
        }

        foreach (Endpoint.Types.VirtualIP ip in before?.Endpoint?.VirtualIps ?? [])
        {
            if (Find(ip.NetworkId) is { } entry && !(service?.Endpoint?.VirtualIps.Contains(ip) ?? false))
            {
                Release(entry, [ip.Addr], owner, null);
            }
        }
    }

    private static bool Contains(RepeatedField<NetworkAttachment>? attachments, string networkId, string address)
    {
        for (int i = 0; i < attachments?.Count; i++)
        {
            if (attachments[i].Network?.Id == networkId && attachments[i].Addresses.Contains(address))
            {
                return true;
            }
        }

        return false;
    }

    private void Claim(AllocatedNetwork entry, IReadOnlyList<string> addresses, NumberOwner owner)
    {
        for (int i = 0; i < addresses.Count; i++)
        {
            if (
                Subnet.TryFind(entry.Subnets, addresses[i], out Subnet? subnet, out UInt128 number)
                && !subnet.Numbers.Claim(number, owner, CreatedAt)
            )
            {
                enqueue(owner);
            }
        }

        if (entry.CheckUsage())
        {
            enqueue(new NumberOwner(ObjectKind.Network, entry.Id));
        }
    }

    private void Release(AllocatedNetwork entry, IReadOnlyList<string> addresses, NumberOwner owner, RepeatedField<NetworkAttachment>? kept)
    {
        for (int i = 0; i < addresses.Count; i++)
        {
            if (
                !Contains(kept, entry.Id, addresses[i])
                && Subnet.TryFind(entry.Subnets, addresses[i], out Subnet? subnet, out UInt128 number)
                && subnet.Numbers.Release(number, owner)
                && waiting.Count > 0
            )
            {
                waiting.Signal(AddressKey(entry.Id, addresses[i]));
            }
        }

        Signal(entry);
        RemoveIfUnused(entry);
    }

    private void Signal(AllocatedNetwork entry)
    {
        if (waiting.Count > 0)
        {
            waiting.Signal(entry.Id);
            waiting.Signal(NodesKey(entry.Id));
            waiting.Signal(ServicesKey(entry.Id));
        }
    }

    private void SetNeed(string nodeId, string networkId, bool isChanged, bool isNeeded)
    {
        if (!isChanged || nodeId.Length == 0)
        {
            return;
        }

        if (!_needs.TryGetValue(nodeId, out SortedSet<string>? needs))
        {
            needs = new SortedSet<string>(StringComparer.Ordinal);
            _needs.Add(nodeId, needs);
        }

        _ = isNeeded ? needs.Add(networkId) : needs.Remove(networkId);
        if (needs.Count == 0)
        {
            _needs.Remove(nodeId);
        }

        enqueue(new NumberOwner(ObjectKind.Node, nodeId));
    }
}
