// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Supports scale-to-zero by detecting connections to on-demand services and stalling them until a task is available. Adds no overhead on
/// hosts without such services. Not thread-safe.
/// </summary>
/// <remarks>
/// One rule logs the first packet of each connection, and a second drops it while no task is available. The kernel doesn't track a
/// connection whose first packet was dropped, so the TCP retransmission is load-balanced as a new connection.
/// </remarks>
/// <param name="namespaces">The overlay networks' namespaces.</param>
/// <param name="backend">The iptables backend for their rules, or null to use nftables.</param>
/// <param name="probe">A test override for the kernel support probe, called with the owner name.</param>
internal sealed class OnDemandServices(ManagedNamespaces namespaces, IptablesBackend? backend, Action<string>? probe = null) : IDisposable
{
    private const string WaitingPrefix = "wait:";
    private const string UsedPrefix = "used:";
    private readonly Dictionary<ManagedNamespace, PacketLog> _logs = [];
    private bool _isSupported;
    private IOException? _unsupported;

    /// <summary>The connection activity detected so far.</summary>
    public ClientActivityTracker Clients { get; } = new();

    /// <summary>Computes the rules for a network's namespace, which must precede the load-balancing rules. Performs no I/O.</summary>
    public static IEnumerable<PacketRule> CreateRules(OverlayNetwork network, AddressFamily family)
    {
        foreach (OverlayService service in network.Services.Where(static s => s.IsOnDemand))
        {
            bool mustWait = SandboxRules.RedirectTo(service, family, 0) is null;

            // Only a connection's first packet hits this hook, so later packets incur no overhead.
            var report = new PacketRule(
                PacketHook.TranslateArriving,
                new PacketAction.Report((mustWait ? WaitingPrefix : UsedPrefix) + service.Id)
            );
            IEnumerable<PacketRule> entrances =
            [
                .. service
                    .VirtualAddresses.Where(a => a.AddressFamily == family)
                    .Select(a => report with { Destination = SandboxRules.SingleAddress(a) }),
                .. network
                    .Ports.Where(p => p.Service == service.Name)
                    .Select(p => report with { In = OverlayPlan.UplinkOf(network), Protocol = p.Protocol, Port = p.Port }),
            ];
            foreach (PacketRule entrance in entrances)
            {
                yield return entrance;
                if (mustWait)
                {
                    // This hook runs before IPVS. Without IPVS, services that have tasks also drop unbalanced packets at this hook, so no
                    // connection is refused while the rules are being swapped.
                    yield return entrance with
                    {
                        Hook = PacketHook.Input,
                        Action = new PacketAction.Drop(),
                        IsNew = true,
                        IsForWaiting = true,
                    };
                }
            }
        }
    }

    /// <summary>
    /// Probes for kernel support up front, because an unsupported rule would cause every other service's rules to be rejected with it.
    /// </summary>
    /// <param name="desired">The desired state.</param>
    /// <param name="isRepeated">Whether to retry a previously failed probe.</param>
    /// <param name="failures">Receives the error.</param>
    /// <returns>The desired state, with on-demand behavior disabled if the probe failed.</returns>
    public HostNetworks Check(HostNetworks desired, bool isRepeated, ICollection<Exception> failures)
    {
        if (_isSupported || !desired.Networks.Any(HasServices))
        {
            _unsupported = null;
            return desired;
        }

        _unsupported = isRepeated || _unsupported is null ? Try(desired.Owner) : _unsupported;
        _isSupported = _unsupported is null;
        if (_unsupported is null)
        {
            return desired;
        }

        failures.Add(_unsupported);
        return desired with { Networks = [.. desired.Networks.Select(static n => n with { Services = [.. n.Services.Select(Simplify)] })] };
    }

    /// <summary>Starts listening for logged packets on networks with on-demand services, and stops listening on the rest.</summary>
    public void Listen(HostNetworks desired, ICollection<Exception> failures)
    {
        ManagedNamespace[] needed =
        [
            .. desired
                .Networks.Where(HasServices)
                .Select(n => namespaces.Get(OverlayPlan.SandboxOf(desired.Owner, n)))
                .OfType<ManagedNamespace>(),
        ];
        var obsoleteLogs = _logs.Where(l => l.Value.Reading.IsCompleted || !needed.Contains(l.Key)).ToArray();
        foreach ((ManagedNamespace sandbox, PacketLog log) in obsoleteLogs)
        {
            log.Dispose();
            _logs.Remove(sandbox);
        }

        foreach (ManagedNamespace sandbox in needed.Where(n => !_logs.ContainsKey(n)))
        {
            try
            {
                _logs.Add(sandbox, new PacketLog(sandbox.Kernel.Namespace, OnLogPrefix));
            }
            catch (IOException e)
            {
                failures.Add(e);
            }
        }

        Clients.IsComplete = _unsupported is null && _logs.Count == needed.Length;
    }

    public void Dispose()
    {
        foreach (PacketLog log in _logs.Values)
        {
            log.Dispose();
        }
    }

    private static bool HasServices(OverlayNetwork network) => network.Services.Any(static s => s.IsOnDemand);

    private static OverlayService Simplify(OverlayService service) =>
        service.IsOnDemand ? service with { IsOnDemand = false, IsClosed = false } : service;

    private IOException? Try(string owner)
    {
        try
        {
            (probe ?? Probe)(owner);
            return null;
        }
        catch (IOException e)
        {
            return new IOException(
                "This host cannot detect waiting clients, so services will not scale to zero. Load the kernel modules nfnetlink_log and "
                    + $"{(backend is null ? "nft_log, nft_limit" : "xt_NFLOG, xt_limit")}: {e.Message}",
                e
            );
        }
    }

    private void Probe(string owner)
    {
        using NetworkNamespace empty = NetworkNamespace.Create();
        using var rules = new NamespaceRules(empty, owner, backend);
        rules.Apply(new RulesEntry(IsIPv6: false, [new PacketRule(PacketHook.TranslateArriving, new PacketAction.Report(WaitingPrefix))]));
    }

    private void OnLogPrefix(string text)
    {
        if (text.Length > WaitingPrefix.Length)
        {
            Clients.Add(text[WaitingPrefix.Length..], text.StartsWith(WaitingPrefix, StringComparison.Ordinal));
        }
    }
}
