// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Swarm.Agent.Networking;

/// <summary>
/// Ensures that each address on a network has one owner. When an address is reassigned, the old and new tasks can briefly coexist, and the
/// first to reserve it wins. Not thread-safe.
/// </summary>
internal sealed class AddressReservations(IReadOnlyList<IPNetwork> subnets)
{
    private readonly Dictionary<IPAddress, string> _owners = [];

    // MAC addresses and firewall marks use only the low 31 or 32 bits of an IPv6 address, so those must be unique too.
    private readonly Dictionary<uint, string> _suffixes = [];

    /// <summary>Assigns addresses to an owner.</summary>
    /// <returns>The reserved addresses, at most one per subnet, in subnet order.</returns>
    public IReadOnlyList<IPAddress> Reserve(string owner, IReadOnlyCollection<IPAddress> addresses)
    {
        var reserved = new List<IPAddress>(subnets.Count);
        foreach (IPNetwork subnet in subnets)
        {
            if (addresses.FirstOrDefault(subnet.Contains) is { } address && IsFree(owner, address))
            {
                _owners[address] = owner;
                reserved.Add(address);
            }
        }

        return reserved;
    }

    private bool IsFree(string owner, IPAddress address)
    {
        if (_owners.TryGetValue(address, out string? other))
        {
            return other == owner;
        }

        return address.AddressFamily == AddressFamily.InterNetwork
            || _suffixes.TryAdd(BinaryPrimitives.ReadUInt32BigEndian(address.GetAddressBytes().AsSpan(12)) | 0x80000000, owner);
    }
}
