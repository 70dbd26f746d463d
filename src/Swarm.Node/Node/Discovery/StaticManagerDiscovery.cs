// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Returns a fixed list of managers. Thread-safe.</summary>
internal sealed class StaticManagerDiscovery : IManagerDiscovery
{
    private readonly string[] _addresses;

    /// <summary>Creates a discovery with a fixed list.</summary>
    /// <param name="addresses">Addresses as HOST:PORT.</param>
    /// <exception cref="Swarm.Core.SwarmException">
    /// InvalidArgument: an address does not have this form. The message contains the address.
    /// </exception>
    public StaticManagerDiscovery(params IEnumerable<string> addresses)
    {
        ArgumentNullException.ThrowIfNull(addresses);
        _addresses = [.. addresses];
        foreach (string address in _addresses)
        {
            NodeAddresses.RequireHostAndPort(address, "in the list of managers");
        }
    }

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default) => new(_addresses);
}
