// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Resolves an object's networks and chooses its addresses, without modifying the store.</summary>
internal sealed class AddressPlanner(NetworkIndex networks, WaitingList waiting, ChosenNumbers choices)
{
    private static readonly bool[] Families = [false, true];

    /// <summary>Finds the networks that an object needs: first the ingress network, then the others in the requested order.</summary>
    /// <param name="head">The current state.</param>
    /// <param name="needsIngress">Whether the object needs the ingress network.</param>
    /// <param name="requested">The other networks, by ID or name.</param>
    /// <param name="found">Receives the networks, without duplicates.</param>
    /// <returns>The reason the object must wait, or null if all networks exist and are allocated.</returns>
    public Shortage? FindNetworks(
        IStoreReader head,
        bool needsIngress,
        IReadOnlyList<NetworkAttachmentConfig> requested,
        List<(AllocatedNetwork Entry, NetworkAttachmentConfig? Config)> found
    )
    {
        if (needsIngress)
        {
            if (networks.Ingress is not { } ingress)
            {
                return new Shortage(
                    NetworkObjects.Ingress,
                    "the cluster has no ingress network for published ports. Create an ingress network, or publish the ports in host mode"
                );
            }

            found.Add((ingress, null));
        }

        for (int i = 0; i < requested.Count; i++)
        {
            string target = requested[i].Target;
            Network? network = head.Get<Network>(target) ?? head.GetByName<Network>(target);
            if (network is null || networks.Find(network.Id) is not { } entry)
            {
                return new Shortage(target, $"network {target} does not exist. Create the network, or update the service");
            }

            if (!found.Exists(f => f.Entry == entry))
            {
                found.Add((entry, requested[i]));
            }
        }

        AllocatedNetwork? missing = found.Find(static f => !f.Entry.IsAllocated).Entry;
        return missing is null
            ? null
            : new Shortage(
                missing.Id,
                waiting.Find(new NumberOwner(ObjectKind.Network, missing.Id))?.Message ?? $"network {missing.Name} has no addresses yet",
                missing.Id
            );
    }

    /// <summary>Chooses an address for each of the network's address families.</summary>
    /// <param name="owner">The object to allocate addresses for.</param>
    /// <param name="requested">The addresses the user requested. The rest are chosen automatically.</param>
    /// <param name="reserve">The number of addresses that must stay free.</param>
    /// <param name="key">The wait key to use if the network has no free address.</param>
    /// <param name="chosen">Receives the addresses, IPv4 first, for example <c>10.0.1.5/24</c>.</param>
    /// <returns>The reason the object must wait, or null on success.</returns>
    public Shortage? Choose(
        AllocatedNetwork entry,
        NumberOwner owner,
        IReadOnlyList<string> requested,
        int reserve,
        string key,
        List<string> chosen
    )
    {
        for (int i = 0; i < requested.Count; i++)
        {
            if (requested[i].Length > 0 && Take(entry, owner, requested[i], chosen) is { } shortage)
            {
                return shortage;
            }
        }

        foreach (bool isIPv6 in Families)
        {
            if (entry.HasFamily(isIPv6) && !chosen.Exists(a => a.Contains(':', StringComparison.Ordinal) == isIPv6))
            {
                if (!entry.HasCapacity(reserve) || Next(entry, isIPv6) is not { } address)
                {
                    return new Shortage(
                        key,
                        $"network {entry.Name} has no free addresses. Remove tasks from this network or use a network with a larger subnet",
                        entry.Id
                    );
                }

                chosen.Insert(isIPv6 ? chosen.Count : 0, address);
            }
        }

        return null;
    }

    private string? Next(AllocatedNetwork entry, bool isIPv6)
    {
        foreach (Subnet subnet in entry.Subnets)
        {
            if (subnet.Range.IsIPv6 == isIPv6 && choices.Next(subnet.Numbers) is { } number)
            {
                return subnet.Format(number);
            }
        }

        return null;
    }

    private Shortage? Take(AllocatedNetwork entry, NumberOwner owner, string address, List<string> chosen)
    {
        string key = NetworkIndex.AddressKey(entry.Id, address);
        if (!Subnet.TryFind(entry.Subnets, address, out Subnet? subnet, out UInt128 number))
        {
            string ranges = string.Join(", ", entry.Subnets.Select(static s => s.Range));
            return new Shortage(key, $"address {address} is not in network {entry.Name}. Request an address from {ranges}");
        }

        if (subnet.Numbers.IsBlocked(number))
        {
            return new Shortage(key, $"address {address} in network {entry.Name} is reserved. Request another address");
        }

        if (subnet.Numbers.FindOwner(number) is { } other && other != owner)
        {
            return new Shortage(key, $"address {address} in network {entry.Name} is in use by {other}. Request another address");
        }

        choices.Add(subnet.Numbers, number);
        chosen.Add(subnet.Format(number));
        return null;
    }
}

/// <summary>The next allocation step for an object. The default value means there is nothing to do.</summary>
/// <param name="Write">The write to apply, or null if nothing changes.</param>
/// <param name="Shortage">The reason the object must wait, or null if it is fully allocated.</param>
/// <param name="Warning">A warning to report, if any.</param>
internal readonly record struct AllocationStep(
    IStoreObject? Subject,
    Action<IStoreTransaction>? Write = null,
    Shortage? Shortage = null,
    string? Warning = null
);
