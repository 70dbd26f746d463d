// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Agent.Networking.Tests.Host;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Networking;
using Swarm.Runtime.Internal;
using Swarm.Tests.Overlays;
using static Swarm.Agent.Networking.Tests.Mapping.Cluster;
using TaskState = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Agent.Networking.Tests.Gossip;

/// <summary>
/// Tests two nodes on the real kernel that only know each other through gossip, like a node and a Docker Engine. Requires root.
/// </summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class TwoMembersTests : IAsyncDisposable
{
    private static readonly IPAddress VirtualAddress = IPAddress.Parse("10.0.1.2");
    private static readonly IPAddress SecondTask = IPAddress.Parse("10.0.1.12");
    private readonly TestHosts _hosts = new(static o => o.HasDockerGossip = true);
    private readonly EncryptionKey _key = new()
    {
        Subsystem = "networking:gossip",
        Key = ByteString.CopyFrom(RandomNumberGenerator.GetBytes(16)),
        LamportTime = 1,
    };

    private readonly List<IDisposable> _servers = [];

    public async ValueTask DisposeAsync()
    {
        _servers.ForEach(static s => s.Dispose());
        await _hosts.DisposeAsync();
    }

    [Fact]
    public async Task Tasks_ReachEachOther_UntilOneOfThemStops()
    {
        NetworkNamespace first = await StartAsync(_hosts.First, 1),
            second = await StartAsync(_hosts.Second, 2);
        await HasTasksAsync(first, 2);
        await HasTasksAsync(second, 2);

        Assert.Equal(("web2", "10.0.1.11"), await OverlayHosts.AskAsync(first, SecondTask));
        Assert.Equal([5, 5], (await OverlayHosts.CountAsync(second, VirtualAddress, 10)).Values);

        await _hosts.Second.Manager.SendAsync(Web(2, 2, TaskState.Draining));
        await HasTasksAsync(first, 1);
        await Eventually.TrueAsync("only web1 gets connections", async () =>
            (await OverlayHosts.CountAsync(first, VirtualAddress, 4)).Keys.SequenceEqual(["web1"])
        );
    }

    [Fact]
    public async Task Restart_KeepsConnectionsToTheOtherMember()
    {
        NetworkNamespace first = await StartAsync(_hosts.First, 1);
        await StartAsync(_hosts.Second, 2);
        await HasTasksAsync(first, 2);
        using Socket open = first.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        Assert.Equal("web2", (await OverlayHosts.AskAsync(open, new IPEndPoint(SecondTask, TaskServer.Port))).Task);

        // The saved content is used until the other members resend theirs.
        await _hosts.First.RestartAsync();
        await _hosts.First.Networks.ReconcileAsync(["task1"]);

        Assert.Equal("web2", (await OverlayHosts.AskAsync(open)).Task);
        Assert.Equal("web2", (await OverlayHosts.AskAsync(first, SecondTask)).Task);
    }

    // Starts a node with one task. Its manager does not know the other node.
    private async Task<NetworkNamespace> StartAsync(TestHost host, int number)
    {
        await host.StartAsync();
        await host.Networks.SetKeysAsync([_key]);
        await host.Networks.SetManagersAsync([$"{_hosts.First.Address}:4242", $"{_hosts.Second.Address}:4242"]);
        NetworkChange[] items = [BackNetwork(), IngressNetwork(), WebService(), NodeItem(number), Web(number, number, TaskState.Starting)];
        items[0].Network.BalancerAddresses[0] = $"10.0.1.{200 + number}/24";
        items[1].Network.BalancerAddresses[0] = $"10.0.0.{200 + number}/24";
        await host.Manager.SendAsync(items);

        TaskNamespace? created = await host.Networks.CreateNamespaceAsync(TaskObject(number, IngressNetwork(), BackNetwork()));
        NetworkNamespace ns = NetworkNamespace.Open(created!.Path);
        _servers.Add(ns);
        _servers.Insert(0, new TaskServer($"web{number}", ns));
        await host.Manager.SendAsync(Web(number, number));
        return ns;
    }

    private static Task HasTasksAsync(NetworkNamespace client, int count) =>
        Eventually.TrueAsync($"tasks.web has {count} addresses", async () =>
            (await TaskDnsClient.ResolveAsync(client, "tasks.web")).Count == count
        );
}
