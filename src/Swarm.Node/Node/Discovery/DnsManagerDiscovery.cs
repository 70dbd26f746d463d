// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// Discovers managers through a DNS name, such as a headless service or round-robin record. Every address is treated as a manager on the
/// same port. The name is resolved on each call, and an unknown name yields an empty list. Thread-safe.
/// </summary>
internal sealed class DnsManagerDiscovery : IManagerDiscovery
{
    private readonly int _port;
    private readonly Func<string, CancellationToken, Task<IPAddress[]>> _resolve;

    /// <summary>Creates an instance that resolves the given DNS name.</summary>
    /// <param name="name">The DNS name.</param>
    /// <param name="port">The port on which the managers listen, 1 to 65535.</param>
    /// <param name="resolve">The name resolver. Defaults to the operating system's.</param>
    public DnsManagerDiscovery(string name, int port, Func<string, CancellationToken, Task<IPAddress[]>>? resolve = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(port, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, 65535);
        Name = name;
        _port = port;
        _resolve = resolve ?? Dns.GetHostAddressesAsync;
    }

    /// <summary>Gets the DNS name.</summary>
    internal string Name { get; }

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            IPAddress[] found = await _resolve(Name, cancellationToken);
            string port = _port.ToString(CultureInfo.InvariantCulture);

            // Sort for a stable result, since resolvers return addresses in arbitrary order.
            return
            [
                .. found
                    .Select(a => a.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{a}]:{port}" : $"{a}:{port}")
                    .Distinct(StringComparer.Ordinal)
                    .Order(StringComparer.Ordinal),
            ];
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData)
        {
            return [];
        }
        catch (SocketException e)
        {
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"cannot resolve the managers' DNS name {Name}: {e.Message.TrimEnd('.')}",
                e
            );
        }
    }
}
