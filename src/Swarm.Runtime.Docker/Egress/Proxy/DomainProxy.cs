// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Reason = Swarm.Api.Ext.EgressRefusal.Types.Reason;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>The HTTP proxy of one run or sandbox. It decides what may be reached, and allows nothing until it has a list. Thread-safe.</summary>
#pragma warning disable CA1001 // The semaphores have no wait handle.
internal sealed class DomainProxy(ProxyHost host)
{
    public const int MaxConnections = 128;
    public const int MaxConnectionsPerSecond = 256;
    public const int MaxRefusals = 64;

    // A lookup blocks one of the application's threads, and a hostile name server can take its time.
    private const int MaxLookups = 4;

    private readonly Lock _lock = new();
    private readonly SemaphoreSlim _slots = new(MaxConnections);
    private readonly SemaphoreSlim _lookups = new(MaxLookups);
    private readonly Dictionary<ProxyConnection, Func<AllowedDomains, bool>> _admitted = [];
    private readonly List<EgressRefusal> _refusals = [];
    private volatile AllowedDomains _allowed = AllowedDomains.Create([]);
    private long _version = long.MinValue;

    public ProxyHost Host => host;

    public AllowedDomains Allowed => _allowed;

    /// <summary>Switches to a list unless a newer one is in effect. Completes when the connections that it forbids are closed.</summary>
    public Task EnforceAsync(AllowedDomains allowed, long version)
    {
        ProxyConnection[] forbidden;
        lock (_lock)
        {
            if (version > _version)
            {
                _version = version;
                _allowed = allowed;
            }

            forbidden = [.. _admitted.Where(entry => !entry.Value(_allowed)).Select(static entry => entry.Key)];
        }

        return Task.WhenAll(forbidden.Select(static connection => connection.CutAsync()));
    }

    public IReadOnlyList<EgressRefusal> GetRefusals()
    {
        lock (_lock)
        {
            return [.. _refusals.Select(static refusal => refusal.Clone())];
        }
    }

    /// <summary>Serves connections until accepting one fails, and then closes them all. Those beyond the limits wait in the container.</summary>
    public async Task RunAsync(Func<CancellationToken, Task<TaskConnection>> accept, CancellationToken stop)
    {
        using var running = CancellationTokenSource.CreateLinkedTokenSource(stop);
        try
        {
            while (true)
            {
                long started = host.Time.GetTimestamp();
                for (int i = 0; i < MaxConnectionsPerSecond; i++)
                {
                    await _slots.WaitAsync(stop);
                    _ = ServeAsync(await accept(stop), running.Token);
                }

                // The node's work for a connection doesn't count toward the sandbox's CPU limit.
                TimeSpan rest = TimeSpan.FromSeconds(1) - host.Time.GetElapsedTime(started);
                await Task.Delay(rest > TimeSpan.Zero ? rest : TimeSpan.Zero, host.Time, stop);
            }
        }
        finally
        {
            await running.CancelAsync();
        }
    }

    /// <summary>Checks that a destination is on the list. Call this first, because even a DNS query can carry data out.</summary>
    /// <exception cref="ProxyException">The destination is not allowed.</exception>
    public void Admit(ProxyConnection connection, Destination target) => Admit(connection, target, allowed => IsListed(allowed, target));

    /// <summary>Returns the only addresses that an admitted connection may use.</summary>
    /// <param name="isDelegated">Whether another proxy picks the address. The result is then empty if only that proxy can resolve names.</param>
    /// <exception cref="ProxyException">The destination is not allowed, or does not resolve.</exception>
    public async Task<IPAddress[]> GetAddressesAsync(
        ProxyConnection connection,
        Destination target,
        bool isDelegated,
        CancellationToken stop
    )
    {
        if (target.Address is { } literal)
        {
            return [literal];
        }

        IPAddress[] resolved = await ResolveAsync(target.Host, stop);
        if (resolved.Length == 0)
        {
            return isDelegated ? [] : throw ProxyException.Failed($"the name {target.Host} does not resolve");
        }

        IReadOnlyList<IPNetwork> cluster = await host.GetClusterRangesAsync(stop);
        IPAddress[] internet = [.. resolved.Where(address => !Contains(IpRanges.NonPublic.Concat(cluster), address))];
        IPAddress[] listed = [.. resolved.Except(internet).Where(address => _allowed.Allows(address, target.Port))];
        if (internet.Length + listed.Length < (isDelegated ? resolved.Length : 1))
        {
            throw ProxyException.Refused(Reason.PrivateAddress, $"{target.Host} resolves to a private address that is not allowed");
        }

        Admit(connection, target, allowed => IsListed(allowed, target) && listed.All(address => allowed.Allows(address, target.Port)));

        // A host with a broken IPv6 route is more common than one without IPv4.
        return [.. internet.Concat(listed).OrderBy(static address => address.AddressFamily)];
    }

    public void Record(Destination? target, Reason reason)
    {
        string name = target?.Host ?? "";
        int port = target?.Port ?? 0;
        lock (_lock)
        {
            EgressRefusal refusal = _refusals.Find(known => known.Host == name && known.Port == port && known.Reason == reason)
                ?? new EgressRefusal
                {
                    Host = name,
                    Port = port,
                    Reason = reason,
                };
            _refusals.Remove(refusal);
            _refusals.Add(refusal);
            refusal.Count++;
            _refusals.RemoveRange(0, Math.Max(0, _refusals.Count - MaxRefusals));
        }
    }

    private static bool IsListed(AllowedDomains allowed, Destination target) =>
        target.Address is null ? allowed.Allows(target.Host, target.Port) : allowed.Allows(target.Address, target.Port);

    private static bool Contains(IEnumerable<IPNetwork> ranges, IPAddress address) =>
        ranges.Any(range => range.BaseAddress.AddressFamily == address.AddressFamily && range.Contains(address));

    // Checking and registering in one step means that a change of the list either refuses a connection or cuts it.
    private void Admit(ProxyConnection connection, Destination target, Func<AllowedDomains, bool> isAllowed)
    {
        lock (_lock)
        {
            _admitted[connection] = isAllowed(_allowed)
                ? isAllowed
                : throw ProxyException.Refused(Reason.NotAllowed, $"{target} is not an allowed destination");
        }
    }

    private async Task<IPAddress[]> ResolveAsync(string name, CancellationToken stop)
    {
        await _lookups.WaitAsync(stop);
        return await LookUpAsync().WaitAsync(stop);

        // A lookup can't be canceled, so it counts until it returns.
        async Task<IPAddress[]> LookUpAsync()
        {
            try
            {
                return [.. (await host.ResolveAsync(name)).Select(static a => a.IsIPv4MappedToIPv6 ? a.MapToIPv4() : a).Distinct()];
            }
            catch (Exception e) when (e is SocketException or ArgumentException)
            {
                return [];
            }
            finally
            {
                _lookups.Release();
            }
        }
    }

    private async Task ServeAsync(TaskConnection client, CancellationToken stop)
    {
        var connection = new ProxyConnection(this, client);
        try
        {
            await Task.Run(() => connection.ServeAsync(stop), CancellationToken.None);
        }
        finally
        {
            lock (_lock)
            {
                _admitted.Remove(connection);
            }

            _slots.Release();
        }
    }
}
