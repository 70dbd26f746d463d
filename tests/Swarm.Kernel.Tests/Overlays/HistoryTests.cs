// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using Swarm.Networking;
using Swarm.Networking.Firewall;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Overlays;

namespace Swarm.Kernel.Tests.Overlays;

/// <summary>
/// Applies a sequence of random desired states, each on top of the previous one. After every step, an external tool changes the kernel's
/// configuration, and a repair must undo that change.
/// </summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "ipvsadm")]
public sealed class HistoryTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int Steps = 200;
    private const string Owner = "hist";
    private readonly NetworkNamespace _host = NetworkNamespace.Create();
    private readonly string[] _tasks = [.. Enumerable.Range(1, 5).Select(static i => $"histtask{i}")];

    public ValueTask InitializeAsync()
    {
        foreach (string task in _tasks)
        {
            NetworkNamespace.Delete(task);
            NetworkNamespace.Create(task).Dispose();
        }

        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        Array.ForEach(_tasks, NetworkNamespace.Delete);
        _host.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task AfterEachStep_TheKernelHasTheDesiredState()
    {
        int changes = 0;
        int repairs = 0;
        HostNetworking? networking = null;
        for (int seed = 1; seed <= Steps; seed++)
        {
            var random = new Random(seed);

            // Simulate an occasional process restart.
            if (networking is null || random.Next(10) == 0)
            {
                await (networking?.DisposeAsync() ?? ValueTask.CompletedTask);
                networking = _host.Run(static () => new HostNetworking(new HostNetworkingOptions { DrainTime = TimeSpan.Zero }));
            }

            HostNetworks desired = Next(random);
            NetworkingReport report = networking.Apply(desired);
            changes += report.Changes.Count;
            AssertConverged(networking, desired, report, $"seed {seed}");

            Drift[] drifts = [.. desired.Networks.SelectMany(n => PossibleDrifts(networking, n))];
            if (drifts.Length > 0)
            {
                InjectAndRepair(networking, desired, drifts[random.Next(drifts.Length)], seed);
                repairs++;
            }
        }

        Assert.Empty(networking!.Clear(Next(new Random(0))).Failures);
        await networking.DisposeAsync();
        output.WriteLine($"{Steps} desired states, {changes} kernel changes, {repairs} repairs");
    }

    private static void AssertConverged(HostNetworking networking, HostNetworks desired, NetworkingReport report, string where)
    {
        Assert.True(report.IsComplete, $"{where}: {string.Join("; ", report.Failures.Select(static f => f.Message))}");
        IReadOnlyList<string> remaining = networking.Diff(desired);
        Assert.True(remaining is [], $"{where}: {string.Join("; ", remaining)}");
        Assert.Equal(
            desired.Networks.Select(SandboxOf).Order(StringComparer.Ordinal),
            NetworkNamespace.GetNames().Where(static n => n.StartsWith(Owner + ":", StringComparison.Ordinal)).Order(StringComparer.Ordinal)
        );
    }

    // Diff and Repair read the kernel through the same code, so only an independent probe can reveal a change that both overlook.
    private void InjectAndRepair(HostNetworking networking, HostNetworks desired, Drift drift, int seed)
    {
        string where = $"seed {seed}, '{drift.Command}' in {drift.Namespace ?? "the host namespace"}";
        using NetworkNamespace? named = drift.Namespace is null ? null : NetworkNamespace.OpenNamed(drift.Namespace);
        NetworkNamespace target = named ?? _host;
        string original = Shell(target, drift.Probe);
        string errors = Shell(target, $"exec 2>&1; {drift.Command}");
        Assert.True(Shell(target, drift.Probe) != original, $"{where}: the command had no effect. {errors}");

        AssertConverged(networking, desired, networking.Repair(), where);

        string repaired = Shell(target, drift.Probe);
        Assert.True(repaired == original, $"{where}: expected '{original}' after the repair, but found '{repaired}'");
    }

    private static IEnumerable<Drift> PossibleDrifts(HostNetworking networking, OverlayNetwork network)
    {
        // Probes omit interface indexes, which change when a link is recreated.
        const string Addresses = "ip -4 -o addr show | grep -o 'inet [0-9./]*' | sort";
        const string BridgePorts = "ip -o link show | grep -c 'master br0'";
        string sandbox = SandboxOf(network);
        string tunnel = $"vx{network.Id}";
        yield return new(sandbox, "ip link del br0", $"{BridgePorts}; {Addresses}");
        yield return new(sandbox, "ip link set br0 down", "ip -o link show up | grep -c ' br0:'");
        yield return new(sandbox, $"ip addr del {network.BalancerAddresses[0]}/24 dev br0", Addresses);
        yield return new(sandbox, "ip addr add 192.0.2.1/32 dev br0", Addresses);
        yield return new(sandbox, $"ip link del {tunnel}", BridgePorts);
        yield return new(sandbox, $"ip link set {tunnel} nomaster", BridgePorts);
        yield return new(sandbox, $"ip link set {tunnel} mtu 1300", $"ip -o link show {tunnel} | grep -o 'mtu [0-9]*'");
        yield return new(sandbox, "echo 0 >/proc/sys/net/ipv4/ip_forward", "cat /proc/sys/net/ipv4/ip_forward");
        if (network.Peers is [var peer, ..])
        {
            yield return new(sandbox, $"ip neigh del {peer.Addresses[0]} dev {tunnel}", $"ip -4 neigh show dev {tunnel} | sort");
        }

        if (network.Endpoints is [var endpoint, ..])
        {
            string probe = $"{Addresses} | grep -F '{endpoint.Addresses[0]}/'";
            yield return new(endpoint.Namespace, $"ip link del {endpoint.Interface}", probe);
        }

        if (network.HasUplink)
        {
            string iptables = networking.Capabilities.Iptables == IptablesBackend.Legacy ? "iptables-legacy" : "iptables-nft";
            yield return new(sandbox, "ip route del default", "ip route show default | grep -o 'via [0-9.]*'");
            yield return new(null, $"ip link del {Owner}-{network.Id:x}", Addresses);
            yield return new(null, $"{iptables} -t nat -F", $"{iptables} -t nat -S | grep -c MASQUERADE");
        }

        if (networking.Balancer == BalancerKind.Ipvs && network.Services.Count > 0)
        {
            yield return new(sandbox, "ipvsadm -C", "ipvsadm -S -n | grep '^-A' | sort");
        }
    }

    private static string Shell(NetworkNamespace target, string command)
    {
        var start = new ProcessStartInfo("sh", ["-c", command]) { RedirectStandardOutput = true };
        using Process process = target.Run(() => Process.Start(start)!);
        string printed = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return printed;
    }

    private static string SandboxOf(OverlayNetwork network) => $"{Owner}:{network.Name}.{network.Id}";

    private HostNetworks Next(Random random) =>
        new(IPAddress.Loopback, [.. Enumerable.Range(1, 3).Where(_ => random.Next(3) > 0).Select(n => Network(n, random))])
        {
            Owner = Owner,
        };

    private OverlayNetwork Network(int number, Random random)
    {
        bool isDual = random.Next(2) == 0;
        IPAddress[] Addresses(int host)
        {
            var first = new IPAddress([10, 0, (byte)number, (byte)host]);
            return isDual ? [first, IPAddress.Parse($"fd00:{number}::{host}")] : [first];
        }

        string[] tasks = [.. _tasks.Where(_ => random.Next(2) == 0)];
        OverlayService[] services =
        [
            .. Enumerable
                .Range(0, random.Next(4))
                .Select(s => new OverlayService(
                    $"s{s}",
                    Addresses(2 + s),
                    [
                        .. Enumerable
                            .Range(10, 6)
                            .Where(_ => random.Next(2) == 0)
                            .Select(b => new OverlayBackend($"t{b}", Addresses(b)) { Weight = random.Next(3) }),
                    ]
                )
                {
                    Persistence = TimeSpan.FromSeconds(60 * random.Next(2)),
                }),
        ];
        return new OverlayNetwork(
            $"n{number}",
            (uint)(5000 + number + (10 * random.Next(2))),
            isDual
                ? [IPNetwork.Parse($"10.0.{number}.0/24"), IPNetwork.Parse($"fd00:{number}::/64")]
                : [IPNetwork.Parse($"10.0.{number}.0/24")],
            Addresses(200)
        )
        {
            Mtu = random.Next(2) == 0 ? 1450 : 1400,
            IsDirectReturn = random.Next(4) == 0,
            HasUplink = random.Next(2) == 0,
            Endpoints =
            [
                .. tasks.Select(t => new OverlayEndpoint(t, t, Addresses(10 + Array.IndexOf(_tasks, t))) { Interface = $"eth{number}" }),
            ],
            Peers =
            [
                .. Enumerable
                    .Range(100, random.Next(5))
                    .Select(p => new OverlayPeer(Addresses(p), new([192, 168, 1, (byte)random.Next(1, 5)]))),
            ],
            Services = services,
            Ports =
            [
                .. services
                    .Where(_ => random.Next(2) == 0)
                    .Select(s => new PublishedPort(IpvsProtocol.Tcp, PortOf(number, s), s.Name, 80) { IsLocal = random.Next(4) == 0 }),
            ],
        };
    }

    private static ushort PortOf(int network, OverlayService service) => (ushort)(30000 + (network * 100) + service.Name[1]);

    /// <summary>A command that changes a namespace (null for the host's), and a probe command whose output reveals the change.</summary>
    private sealed record Drift(string? Namespace, string Command, string Probe);
}
