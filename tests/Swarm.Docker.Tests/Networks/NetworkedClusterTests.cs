// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Networks;

/// <summary>Tests real containers on networks that span two engines.</summary>
public sealed class NetworkedClusterTests(NetworkedCluster cluster) : IClassFixture<NetworkedCluster>
{
    private const string Received = " 0% packet loss";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Service_OnTwoEngines_IsReachableByNameAndPublishedPort()
    {
        for (int node = 0; node < 2; node++)
        {
            await cluster.UntilReachableAsync(node, await cluster.Containers(node).FindAsync(NetworkedCluster.Web));
            await cluster.UntilPublishedAsync(node);
        }
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task OnlyManager_RestartsInsideAnApplication_NamesResolveAndPortsAnswerThroughout()
    {
        string[] tasks =
        [
            await cluster.Containers(0).FindAsync(NetworkedCluster.Web),
            await cluster.Containers(1).FindAsync(NetworkedCluster.Web),
        ];
        var lookups = new LookupLoop(NetworkedCluster.Web, script => cluster.Containers(0).ExecuteAsync(tasks[0], "sh", "-c", script));
        await cluster.UntilReachableAsync(0, tasks[0]);
        await cluster.UntilReachableAsync(1, tasks[1]);
        await cluster.UntilPublishedAsync(0);
        await cluster.UntilPublishedAsync(1);
        await lookups.StartAsync();

        await cluster.RestartNodeAsync(0, async () =>
        {
            await lookups.ExpectAnswersAsync();
            for (int node = 0; node < 2; node++)
            {
                await cluster.UntilReachableAsync(node, tasks[node]);
                await cluster.UntilPublishedAsync(node);
            }
        });

        await cluster.UntilServiceRunsAsync();
        await lookups.ExpectAnswersAsync();
        await lookups.StopAsync();
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task PublishedPort_ClientRejectedInDockerUser_IsRefused()
    {
        const int CouldNotConnect = 7;
        string url = $"http://{NetworkedCluster.AddressOf(0)}:{NetworkedCluster.PublishedPort}/";
        string[] rule = $"DOCKER-USER -s {NetworkedCluster.AddressOf(1)} -p tcp --dport {NetworkedCluster.PublishedPort} -j REJECT".Split(
            ' '
        );
        async Task<int> RequestAsync() => (await cluster.Engine(1).InNetworkAsync(Cancel, "curl", "-sf", "--max-time", "5", url)).ExitCode;
        await Eventually.TrueAsync("the port answers the other machine", async () => await RequestAsync() == 0);

        await cluster.Engine(0).InNetworkAsync(Cancel, ["iptables", "-I", .. rule]);
        int blocked = await RequestAsync();
        await cluster.Engine(0).InNetworkAsync(Cancel, ["iptables", "-D", .. rule]);

        Assert.Equal(CouldNotConnect, blocked);
        await Eventually.TrueAsync("the port answers again", async () => await RequestAsync() == 0);
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Run_OnOneNode_IsFoundByNameFromTheOther()
    {
        await UntilAttachableAsync();
        string container = await RunAsync(0);
        string address = await AddressOfAsync(0, container);
        string web = await cluster.Containers(1).FindAsync(NetworkedCluster.Web);

        await Eventually.TrueAsync("a task resolves the container's short ID", async () =>
            (await cluster.Containers(1).ExecuteAsync(web, "nslookup", "-type=a", container[..12])).Contains(
                address,
                StringComparison.Ordinal
            )
        );

        await cluster.Containers(0).RemoveAsync(container);
        await UntilNoAttachmentsAsync();
    }

    [Fact]
    public async Task Run_ManyContainersOnTwoNodesAtOnce_HaveDifferentAddresses()
    {
        await UntilAttachableAsync();
        (int Node, string Id)[] containers = await Task.WhenAll(
            Enumerable.Range(0, 20).Select(static i => i % 2).Select(async node => (node, await RunAsync(node)))
        );

        List<string> addresses = [.. await Task.WhenAll(containers.Select(c => AddressOfAsync(c.Node, c.Id)))];
        for (int node = 0; node < 2; node++)
        {
            addresses.Add(await AddressOfAsync(node, await cluster.Containers(node).FindAsync(NetworkedCluster.Web)));
        }

        Assert.Equal(22, addresses.Distinct().Count());
        Assert.DoesNotContain("", addresses);

        // A container can reach a container on the other node.
        (int node0, string first) = containers[0];
        int other = Array.FindIndex(containers, c => c.Node != node0);
        await Eventually.TrueAsync("a container on the other node responds", async () =>
            (await cluster.Containers(node0).ExecuteAsync(first, "ping", "-c", "1", "-W", "5", addresses[other])).Contains(
                Received,
                StringComparison.Ordinal
            )
        );

        await Task.WhenAll(containers.Select(c => cluster.Containers(c.Node).RemoveAsync(c.Id)));
        await UntilNoAttachmentsAsync();
    }

    [Fact]
    public async Task Run_InANetworkOfTheCluster_FindsServicesFromTheStart()
    {
        await UntilAttachableAsync();
        for (int node = 0; node < 2; node++)
        {
            CommandResult found = await cluster
                .Engine(node)
                .InNetworkAsync(
                    Cancel,
                    "docker",
                    "--host",
                    cluster.Engine(node).Endpoint.OriginalString,
                    "run",
                    "--rm",
                    "--network",
                    NetworkedCluster.Back,
                    PrivateEngine.Image,
                    "nslookup",
                    NetworkedCluster.Web
                );
            Assert.True(found.ExitCode == 0, found.Output + found.Error);
        }

        await UntilNoAttachmentsAsync();
    }

    [Fact]
    public async Task Run_WithTheAddressOfATask_IsRejectedAndTheTaskStaysConnected()
    {
        await UntilAttachableAsync();
        string web = await cluster.Containers(1).FindAsync(NetworkedCluster.Web);
        string address = await AddressOfAsync(1, web);

        DockerApiException error = await Assert.ThrowsAnyAsync<DockerApiException>(() =>
            cluster.Containers(1).RunAsync(NetworkedCluster.Back, address)
        );

        Assert.Contains($"address {address} is in use by task", error.Message, StringComparison.Ordinal);
        await cluster.UntilReachableAsync(1, web);
        await cluster.UntilReachableAsync(0, await cluster.Containers(0).FindAsync(NetworkedCluster.Web));
    }

    [Fact]
    public async Task Node_Restarted_KeepsTheConnectionsOfContainers()
    {
        await UntilAttachableAsync();
        string container = await RunAsync(1);
        await cluster.UntilKnownAsync(container);
        string address = await AddressOfAsync(1, container);
        string web = await cluster.Containers(1).FindAsync(NetworkedCluster.Web);

        await cluster.RestartNodeAsync(1);
        Assert.Equal(web, await cluster.Containers(1).FindAsync(NetworkedCluster.Web));
        Assert.Contains(Received, await cluster.Containers(1).ExecuteAsync(web, "ping", "-c", "1", address), StringComparison.Ordinal);
        await cluster.UntilReachableAsync(1, web);

        await cluster.Containers(1).RemoveAsync(container);
        await UntilNoAttachmentsAsync();
    }

    [Fact]
    public async Task Engine_Killed_ReturnsAddressesAndReplacesTasks()
    {
        await UntilAttachableAsync();
        await RunAsync(1);
        Assert.Equal(1, await cluster.CountAttachmentsAsync());

        await cluster.Engine(1).KillAsync(Cancel);
        await cluster.Engine(1).RestartAsync(Cancel);
        await UntilNoAttachmentsAsync();
        await cluster.UntilServiceRunsAsync();
        await cluster.UntilPublishedAsync(1);
        await cluster.UntilReachableAsync(1, await cluster.Containers(1).FindAsync(NetworkedCluster.Web));
    }

    [Theory]
    [InlineData("nft flush ruleset")]
    [InlineData("iptables -t nat -F")]
    public async Task Rules_Flushed_AreRepaired(string command)
    {
        await cluster.UntilPublishedAsync(0);
        CommandResult flushed = await cluster.Engine(0).InNetworkAsync(Cancel, command.Split(' '));
        Assert.True(flushed.ExitCode == 0, flushed.Error);

        await cluster.UntilPublishedAsync(0);
        await cluster.UntilReachableAsync(0, await cluster.Containers(0).FindAsync(NetworkedCluster.Web));

        // Docker recreates its own chains only at startup, and the other tests that share this engine need them.
        await cluster.Engine(0).KillAsync(Cancel);
        await cluster.Engine(0).RestartAsync(Cancel);
        await cluster.UntilServiceRunsAsync();
        await cluster.UntilPublishedAsync(0);
    }

    [Fact]
    public async Task Container_LinkDeleted_IsConnectedAgain()
    {
        string web = await cluster.Containers(0).FindAsync(NetworkedCluster.Web);
        await cluster.UntilReachableAsync(0, web);
        string address = await AddressOfAsync(0, web);
        await cluster.Containers(0).DeleteLinkAsync(web, address);

        await cluster.UntilReachableAsync(0, web);
        Assert.Equal(address, await AddressOfAsync(0, web));
    }

    private Task<string> RunAsync(int node) => cluster.Containers(node).RunAsync(NetworkedCluster.Back);

    private Task<string> AddressOfAsync(int node, string container) =>
        cluster.Containers(node).AddressOfAsync(container, NetworkedCluster.Back);

    // Each node creates the network in its engine in the background.
    private Task UntilAttachableAsync() =>
        Eventually.TrueAsync("both engines have the network", async () =>
            await cluster.Containers(0).HasNetworkAsync(NetworkedCluster.Back)
            && await cluster.Containers(1).HasNetworkAsync(NetworkedCluster.Back)
        );

    private Task UntilNoAttachmentsAsync() =>
        Eventually.TrueAsync("the addresses of removed containers are returned", async () => await cluster.CountAttachmentsAsync() == 0);
}
