// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Orchestration.Allocation;

/// <summary>
/// All networks, and the objects that own their addresses. It contains nothing that does not follow from the stored objects, so each leader
/// builds the same index. Not thread-safe.
/// </summary>
/// <param name="waiting">Gets a signal for each change that can help waiting objects.</param>
/// <param name="enqueue">Called for an object that must be checked: it needs another network, or another object owns its address.</param>
internal sealed partial class NetworkIndex(WaitingList waiting, Action<NumberOwner> enqueue)
{
    /// <summary>The key of objects that wait for an address range or a VXLAN number.</summary>
    public const string AnyNetwork = "networks";

    // Windows does not support VXLAN numbers that are also numbers of VLANs. So automatic numbers start after the last VLAN.
    private const uint FirstVxlanId = 4096;

    private readonly SortedDictionary<string, AllocatedNetwork> _entries = new(StringComparer.Ordinal);

    /// <summary>The creation time of the object that is read at the start of a term. Null after the start.</summary>
    public DateTimeOffset? CreatedAt { get; set; }

    public SubnetPools Subnets { get; } = new();

    public NumberPool VxlanIds { get; } = new(24, FirstVxlanId, NetworkObjects.MaxVxlanId);

    /// <summary>The network for published ports. Null if there is none.</summary>
    public AllocatedNetwork? Ingress { get; private set; }

    public AllocatedNetwork? Find(string id) => _entries.GetValueOrDefault(id);

    /// <summary>Adds or changes a network. Returns true if it got other addresses.</summary>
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
            if (uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint number)
                && number <= NetworkObjects.MaxVxlanId)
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
            _entries.Add(id, entry = new AllocatedNetwork(id));
        }

        return entry;
    }

    // Attachments contain the complete network. So a new leader knows the addresses of a removed network whose tasks have not stopped.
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
            (entry.Subnets, entry.VxlanIds) = ([], []);
            waiting.Signal(AnyNetwork);
        }
    }

    private void RemoveIfUnused(AllocatedNetwork entry)
    {
        if (entry is { Network: null, IsUsed: false })
        {
            Unload(entry);
            _entries.Remove(entry.Id);
        }
    }
}
