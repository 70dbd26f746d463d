// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Swarm.Agent.Networking;

/// <summary>
/// Assigns each address of a network to one owner. While an address moves from an old task to a new task, both can exist for a moment. Then
/// only the first owner gets the address. Not thread-safe.
/// </summary>
internal sealed class AddressReservations(IReadOnlyList<IPNetwork> subnets)
{
    private readonly Dictionary<IPAddress, string> _owners = [];

    // Link addresses and marks contain only the last 31 or 32 bits of an IPv6 address.
    private readonly Dictionary<uint, string> _endings = [];

    /// <summary>Assigns addresses to an owner.</summary>
    /// <returns>The addresses that belong to the owner now: at most one from each range, in the order of the ranges.</returns>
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
            || _endings.TryAdd(BinaryPrimitives.ReadUInt32BigEndian(address.GetAddressBytes().AsSpan(12)) | 0x80000000, owner);
    }
}
