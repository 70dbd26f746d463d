// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Lets the clients of a service wait while it has no task, and notices these clients. Hosts without such services do nothing for it. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// One rule reports the first packet of a connection. While no task gets connections, a second rule drops this packet. The kernel does not
/// track a connection whose first packet was dropped. So when TCP repeats the packet, it is balanced like any other.
/// </remarks>
/// <param name="namespaces">The namespaces of the networks.</param>
/// <param name="backend">The iptables backend for their rules. Null for nftables.</param>
/// <param name="probe">Replaces the check of the kernel, for tests. Receives the owner of the rules.</param>
internal sealed class OnDemandServices(ManagedNamespaces namespaces, IptablesBackend? backend, Action<string>? probe = null) : IDisposable
{
    private const string Waits = "wait:";
    private const string Uses = "used:";
    private readonly Dictionary<ManagedNamespace, PacketLog> _logs = [];
    private bool _isSupported;
    private IOException? _unsupported;

    /// <summary>The clients that were noticed.</summary>
    public ClientNotices Clients { get; } = new();

    /// <summary>Computes the rules for the namespace of a network. They must come before the rules that balance. Does no I/O.</summary>
    public static IEnumerable<PacketRule> CreateRules(OverlayNetwork network, AddressFamily family)
    {
        foreach (OverlayService service in network.Services.Where(static s => s.IsOnDemand))
        {
            bool mustWait = SandboxRules.RedirectTo(service, family, 0) is null;

            // Only the first packet of a connection passes this point, so the other packets cost nothing.
            var report = new PacketRule(PacketHook.TranslateArriving, new PacketAction.Report((mustWait ? Waits : Uses) + service.Id));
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
                    // IPVS comes after this point. Without IPVS, the rules of a service with tasks also drop here what they have missed. So no
                    // packet is refused while the rules are replaced.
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

    /// <summary>Checks that the kernel supports the rules. Otherwise it would reject them together with the rules of all other services.</summary>
    /// <param name="desired">The desired state.</param>
    /// <param name="isRepeated">Whether to try again after an error.</param>
    /// <param name="failures">Receives the error.</param>
    /// <returns>The desired state. After an error, its services let no clients wait.</returns>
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

    /// <summary>Receives the reports of the rules in the networks that have such services, and in no others.</summary>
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
                _logs.Add(sandbox, new PacketLog(sandbox.Kernel.Namespace, OnText));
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
                "This host cannot notice waiting clients, so services do not scale to 0. Load the kernel modules nfnetlink_log and "
                    + $"{(backend is null ? "nft_log, nft_limit" : "xt_NFLOG, xt_limit")}: {e.Message}",
                e
            );
        }
    }

    private void Probe(string owner)
    {
        using NetworkNamespace empty = NetworkNamespace.Create();
        using var rules = new NamespaceRules(empty, owner, backend);
        rules.Apply(new RulesEntry(IsIPv6: false, [new PacketRule(PacketHook.TranslateArriving, new PacketAction.Report(Waits))]));
    }

    private void OnText(string text)
    {
        if (text.Length > Waits.Length)
        {
            Clients.Add(text[Waits.Length..], text.StartsWith(Waits, StringComparison.Ordinal));
        }
    }
}
