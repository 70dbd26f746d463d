// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking.Tests.Checks;

[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class NetworkCheckExecutorTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Task_ChecksNamesAddressesAndPorts_AndCompletes()
    {
        await using var tasks = new TwoTasks();

        string[] results = await RunAsync(
            tasks,
            "name web.front",
            "name db.front",
            $"address {TwoTasks.OtherAddress}",
            $"connection {TwoTasks.OtherAddress}:{tasks.Port}",
            $"connection {TwoTasks.OtherAddress}:1",
            "node networks",
            "an unknown check of a newer client"
        );

        Assert.Equal(6, results.Length);
        Assert.Contains("node networks - a port is in use.", results);
        Assert.Contains($"name web.front {TwoTasks.OtherAddress}", results);
        Assert.Contains("name db.front -", results);
        Assert.Contains($"address {TwoTasks.OtherAddress} 1500", results);
        Assert.Contains($"connection {TwoTasks.OtherAddress}:{tasks.Port} -", results);
        Assert.Contains(results, static r => r.StartsWith($"connection {TwoTasks.OtherAddress}:1 - ", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Task_PathDropsLargePackets_FindsTheSize()
    {
        await using var tasks = new TwoTasks(otherMtu: 1400);

        string result = Assert.Single(await RunAsync(tasks, $"address {TwoTasks.OtherAddress}"));

        // The link accepts up to 4 bytes more than the MTU, and the search is approximate.
        int size = int.Parse(result.Split(' ')[2], CultureInfo.InvariantCulture);
        Assert.InRange(size, 1390, 1404);
        Assert.EndsWith($"packets larger than {size} bytes are dropped", result, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Task_NodeWithoutNetworks_FailsWithTheReason()
    {
        ClusterTask task = Create("name web.front");
        task.Networks.Add(
            new NetworkAttachment
            {
                Network = new Network { Spec = new NetworkSpec { Annotations = new Annotations { Name = "front" } } },
                Addresses = { "10.0.1.5/24" },
            }
        );
        var executor = new NetworkCheckExecutor(new ThreadPoolMailboxFactory(), static check => new(check, "", "a port is in use."));
        await using ITaskController controller = executor.CreateController(task, ITaskDependencies.None);

        await controller.PrepareAsync(Cancel);
        await controller.StartAsync(Cancel);
        TaskExitException error = await Assert.ThrowsAsync<TaskExitException>(() => controller.WaitAsync(Cancel));

        Assert.Contains("cannot connect tasks to network front", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DescribeAsync_ListsTheRuntime_SoThatTheNodeGetsChecks()
    {
        NodeDescription node = await new NetworkCheckExecutor(new ThreadPoolMailboxFactory(), static check =>
            new(check, "", "a port is in use.")
        ).DescribeAsync(Cancel);

        PluginDescription plugin = Assert.Single(node.Engine.Plugins);
        Assert.Equal((RuntimePlugins.PluginType, RuntimeNames.NetworkCheck), (plugin.Type, plugin.Name));
    }

    private static ClusterTask Create(params string[] checks) =>
        new()
        {
            Id = "task",
            Spec = new TaskSpec
            {
                Generic = new GenericRuntimeSpec
                {
                    Kind = RuntimeNames.NetworkCheck,
                    Payload = Any.Pack(new InProcessSpec { Name = RuntimeNames.NetworkCheck, Args = { checks } }),
                },
            },
        };

    private static async Task<string[]> RunAsync(ITaskNetworks networks, params string[] checks)
    {
        var executor = new NetworkCheckExecutor(new ThreadPoolMailboxFactory(), static check => new(check, "", "a port is in use."));
        await using ITaskController controller = executor.CreateController(Create(checks), new Dependencies(networks));
        await controller.PrepareAsync(Cancel);
        await controller.StartAsync(Cancel);
        await controller.WaitAsync(Cancel);

        var lines = new List<string>();
        await foreach (TaskLogLine line in ((ITaskLogSource)controller).ReadLogsAsync(new LogSubscriptionOptions(), Cancel))
        {
            lines.Add(Encoding.UTF8.GetString(line.Data.Span));
        }

        await controller.RemoveAsync(Cancel);
        return [.. lines];
    }

    private sealed class Dependencies(ITaskNetworks networks) : ITaskDependencies
    {
        public ITaskNetworks Networks => networks;

        public Secret? GetSecret(string id) => null;

        public Config? GetConfig(string id) => null;
    }
}
