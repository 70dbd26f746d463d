// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking.Links;

namespace Swarm.Networking.Agent.Host;

/// <summary>
/// Reads the network links of the machine: those in the network namespace of the thread that creates the object. Thread-safe.
/// </summary>
internal sealed class HostLinks : IDisposable
{
    private const int DefaultMtu = 1500;
    private readonly LinkClient _links = new();

    /// <summary>Checks whether this machine has an address.</summary>
    public bool Has(IPAddress address) => _links.GetAddresses().Any(a => a.Address.Equals(address));

    /// <summary>Gets the names of all links.</summary>
    public IReadOnlySet<string> GetNames() => _links.GetLinks().Select(static l => l.Name).ToHashSet(StringComparer.Ordinal);

    /// <summary>Gets the largest packet that the link with an address transports.</summary>
    /// <returns>The size in bytes. 1,500 for the loopback link, and if the machine does not have the address itself.</returns>
    public int GetMtu(IPAddress address)
    {
        if (IPAddress.IsLoopback(address) || _links.GetAddresses().FirstOrDefault(a => a.Address.Equals(address)) is not { Link: > 0 } found)
        {
            return DefaultMtu;
        }

        return _links.GetLinks().FirstOrDefault(l => l.Index == found.Link)?.Mtu ?? DefaultMtu;
    }

    public void Dispose() => _links.Dispose();
}
