// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Networking.Overlays;
using Swarm.Tests.Overlays;

namespace Swarm.Kernel.Tests.Overlays;

/// <summary>Tests that changes made by other programs are repaired, and that their own objects are left alone.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables")]
public sealed class RepairTests : IAsyncDisposable
{
    private readonly OverlayHosts _hosts = new(1, new HostNetworkingOptions { RepairInterval = TimeSpan.FromMilliseconds(200) });

    public ValueTask DisposeAsync() => _hosts.DisposeAsync();

    [Fact]
    public async Task WhatWasCorruptedByHand_IsMadeGood()
    {
        HostTask[] tasks = [_hosts.Start(1), _hosts.Start(1)];
        _hosts.Apply();
        OverlayHosts.Host host = _hosts.Hosts[0];
        string sandbox = _hosts.SandboxOf(host);
        Assert.Empty(host.Networking.Repair().Changes);

        string[] damages =
        [
            "ip link del br0",
            "ip addr del 10.0.1.2/32 dev br0",
            "ip link set br0 down",
            "ip link del $(ip -o link show type vxlan | cut -d: -f2 | cut -d@ -f1)",
            "ip link del $(ip -br link | grep -o '^up[0-9]*')",
            "nft flush ruleset 2>/dev/null; iptables-legacy -t mangle -F; iptables-legacy -t nat -F; ipvsadm -C 2>/dev/null; true",
            "sysctl -qw net.ipv4.ip_forward=0",
        ];
        foreach (string damage in damages)
        {
            using (NetworkNamespace inside = NetworkNamespace.OpenNamed(sandbox))
            {
                inside.Run(() => Shell(damage));
            }

            NetworkingReport report = host.Networking.Repair();
            Assert.True(report.Changes.Count > 0, damage);
            Assert.Empty(report.Failures);
            Assert.Empty(host.Networking.Diff(_hosts.Desired(host)));
            Assert.Equal([2, 2], (await OverlayHosts.CountAsync(tasks[0].Namespace, OverlayHosts.VirtualAddress, 4)).Values);
            Assert.Equal([2, 2], (await OverlayHosts.CountAsync(host.Namespace, host.Address, 4, OverlayHosts.PublishedPort)).Values);
        }

        // Deletes the network's entire namespace, and the rules in the host's namespace.
        Shell($"ip netns del {sandbox}");
        host.Namespace.Run(static () => Shell("nft flush ruleset 2>/dev/null; iptables-legacy -t nat -F; true"));
        Assert.Empty(host.Networking.Repair().Failures);
        Assert.Equal([2, 2], (await OverlayHosts.CountAsync(host.Namespace, host.Address, 4, OverlayHosts.PublishedPort)).Values);
    }

    [Fact]
    public async Task RulesThatAnotherProgramFlushes_AreBackByThemselves()
    {
        _hosts.Start(1);
        _hosts.Apply();
        OverlayHosts.Host host = _hosts.Hosts[0];
        using var stop = new CancellationTokenSource();
        var repaired = new TaskCompletionSource<NetworkingReport>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task running = host.Networking.RunAsync(report => repaired.TrySetResult(report), stop.Token);

        host.Namespace.Run(static () => Shell("nft flush ruleset 2>/dev/null; iptables-legacy -t nat -F; true"));
        NetworkingReport report = await repaired.Task.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);

        Assert.Single(report.Changes, static c =>
            c.StartsWith("host: ", StringComparison.Ordinal) && c.Contains("rules for IPv4", StringComparison.Ordinal)
        );
        Assert.Equal("web.1", (await OverlayHosts.AskAsync(host.Namespace, host.Address, OverlayHosts.PublishedPort)).Task);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }

    // nftables doesn't replace rules and their maps atomically, so a new connection can miss the rules. This test widens that window.
    [Fact]
    public async Task ConnectionDuringAChangeOfRules_IsDelayed_NotRefused()
    {
        HostTask task = _hosts.Start(1);
        _hosts.Apply();
        OverlayHosts.Host host = _hosts.Hosts[0];
        string owner = _hosts.Desired(host).Owner;
        bool isIpvs = host.Networking.Balancer == BalancerKind.Ipvs;
        using (NetworkNamespace inside = NetworkNamespace.OpenNamed(_hosts.SandboxOf(host)))
        {
            inside.Run(() =>
                Shell(
                    isIpvs
                        ? $"nft flush chain ip {owner} mark-input 2>/dev/null || iptables-legacy -t mangle -F {owner.ToUpperInvariant()}-INPUT"
                        : $"nft flush chain ip {owner} translate-arriving 2>/dev/null || iptables-legacy -t nat -F"
                )
            );
        }

        // With IPVS, published ports do not need a map, so they never miss their rule.
        Task<(string Task, string Client)>[] requests =
        [
            OverlayHosts.AskAsync(task.Namespace, OverlayHosts.VirtualAddress),
            .. isIpvs
                ? []
                : (Task<(string Task, string Client)>[])[OverlayHosts.AskAsync(host.Namespace, host.Address, OverlayHosts.PublishedPort)],
        ];
        Assert.Single(host.Networking.Repair().Changes);

        Assert.All(await Task.WhenAll(requests), r => Assert.Equal(task.Name, r.Task));
    }

    [Fact]
    public async Task NextProgram_GoesOnFromWhatIsThere_AndConnectionsLive()
    {
        HostTask[] tasks = [_hosts.Start(1), _hosts.Start(1)];
        _hosts.Apply();
        OverlayHosts.Host host = _hosts.Hosts[0];
        using Socket connection = tasks[0]
            .Namespace.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        (string task, _) = await OverlayHosts.AskAsync(connection, new IPEndPoint(OverlayHosts.VirtualAddress, TaskServer.Port));

        // Simulates kill -9: disposal only releases the ports, and the kernel keeps its configuration.
        await host.Networking.DisposeAsync();

        HostNetworking next = host.Networking = host.Namespace.Run(static () => new HostNetworking());
        NetworkingReport report = next.Apply(_hosts.Desired(host));

        Assert.Empty(report.Failures);
        Assert.All(report.Changes, static c => Assert.Contains("rules", c, StringComparison.Ordinal));
        Assert.Equal(task, (await OverlayHosts.AskAsync(connection)).Task);
        Assert.Empty(next.Repair().Changes);
        Assert.Empty(next.Clear(_hosts.Desired(host)).Failures);
        Assert.DoesNotContain(NetworkNamespace.GetNames(), n => n.StartsWith(_hosts.Desired(host).Owner + ":", StringComparison.Ordinal));
        string rest = host.Namespace.Run(static () => Shell("nft list ruleset 2>/dev/null; iptables-legacy-save; ip link"));
        Assert.DoesNotContain(_hosts.Desired(host).Owner, rest, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task PortOfAnotherProgram_IsNotTaken_AndSaid_UntilItIsFree()
    {
        _hosts.Start(1);
        OverlayHosts.Host host = _hosts.Hosts[0];
        using (Socket other = host.Namespace.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)))
        {
            other.Bind(new IPEndPoint(IPAddress.Any, OverlayHosts.PublishedPort));
            other.Listen();
            Exception failure = Assert.Single(host.Networking.Apply(_hosts.Desired(host)).Failures);
            string said = $"Port {OverlayHosts.PublishedPort}/tcp is not published on this host: it is in use by another process";
            Assert.Contains(said, failure.Message, StringComparison.Ordinal);
            using Socket client = host.Namespace.Run(static () =>
                new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
            );
            await client.ConnectAsync(new IPEndPoint(host.Address, OverlayHosts.PublishedPort));
            using Socket accepted = await other.AcceptAsync();
        }

        Assert.Empty(host.Networking.Repair().Failures);
        Assert.Equal("web.1", (await OverlayHosts.AskAsync(host.Namespace, host.Address, OverlayHosts.PublishedPort)).Task);
        using Socket late = host.Namespace.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        Assert.Throws<SocketException>(() => late.Bind(new IPEndPoint(IPAddress.Any, OverlayHosts.PublishedPort)));
    }

    [Fact]
    public async Task LinkOfOthers_IsLeftAlone_AndSaid()
    {
        HostTask task = _hosts.Start(1);
        OverlayHosts.Host host = _hosts.Hosts[0];
        using LinkClient links = task.Namespace.Run(static () => new LinkClient());
        links.Apply(static b => b.AddLink("eth0", new VethLink("other"), new LinkSettings { IsUp = true }));
        links.Apply(b => b.AddAddress(new LinkAddress(links.FindLink("eth0")!.Index, IPAddress.Parse("192.0.2.7"), 24)));
        (Link Link, IReadOnlyList<LinkAddress> Addresses) before = (links.FindLink("eth0")!, links.GetAddresses());

        NetworkingReport report = host.Networking.Apply(_hosts.Desired(host));

        Assert.Contains(report.Failures, f =>
            f.Message.Contains($"{task.NamespaceName} already has a link with this name", StringComparison.Ordinal)
        );
        Assert.Equal(before.Link, links.FindLink("eth0"));
        Assert.Equal(before.Addresses, links.GetAddresses());

        links.Apply(b => b.RemoveLink(before.Link.Index));
        Assert.Empty(host.Networking.Repair().Failures);
        Assert.Equal("web.1", (await OverlayHosts.AskAsync(host.Namespace, host.Address, OverlayHosts.PublishedPort)).Task);
    }

    [Fact]
    public async Task NamespaceWithReusedName_GetsItsLink_WhileTheOldOneExists()
    {
        HostTask[] tasks = [_hosts.Start(1), _hosts.Start(1)];
        _hosts.Apply();
        NetworkNamespace.Delete(tasks[0].NamespaceName);
        using NetworkNamespace next = NetworkNamespace.Create(tasks[0].NamespaceName);

        Assert.Empty(_hosts.Hosts[0].Networking.Repair().Failures);

        Assert.Equal("web.2", (await OverlayHosts.AskAsync(next, tasks[1].Addresses[0])).Task);
        using LinkClient old = tasks[0].Namespace.Run(static () => new LinkClient());
        Assert.Null(old.FindLink("eth0"));
    }

    [Fact]
    public void OneProgram_LooksAfterOneOwner()
    {
        OverlayHosts.Host host = _hosts.Hosts[0];
        _hosts.Apply();
        ArgumentException rejected = Assert.Throws<ArgumentException>(() =>
            host.Networking.Clear(_hosts.Desired(host) with { Owner = "other" })
        );
        Assert.Contains("Create another instance for the owner 'other'", rejected.Message, StringComparison.Ordinal);
        Assert.Empty(host.Networking.Repair().Changes);
    }

    private static string Shell(string command)
    {
        using var process = Process.Start(new ProcessStartInfo("sh", ["-c", command]) { RedirectStandardOutput = true })!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return output;
    }
}
