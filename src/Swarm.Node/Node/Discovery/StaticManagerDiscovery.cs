// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Returns a fixed list of managers. Thread-safe.</summary>
internal sealed class StaticManagerDiscovery : IManagerDiscovery
{
    private readonly string[] _addresses;

    /// <summary>Creates an instance with a fixed list of addresses.</summary>
    /// <param name="addresses">The addresses, in HOST:PORT format.</param>
    /// <exception cref="Swarm.Core.SwarmException">InvalidArgument: an address is malformed. The message identifies which one.</exception>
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
