// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Text;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Runtime;

namespace Swarm.Testing.Tests;

/// <summary>Tests that ordinary uses of a real cluster also work in a <see cref="TestCluster"/>.</summary>
public sealed class RealClusterParityTests
{
    private static ServiceBuilder Web => ServiceBuilder.Replicated("web").Image("app");

    [Fact]
    public async Task Service_WithANetworkAndAPublishedPort_RunsAndIsRemoved()
    {
        await using TestCluster cluster = await StartAsync(static process => process.RunUntilKilledAsync());
        Network network = await cluster.Client.Networks.CreateAsync(NetworkBuilder.Overlay("back").Subnet("10.9.0.0/24"));

        ClusterTask task = await RunAsync(cluster, Web.Network("back").Publish(8080, 80));

        Assert.StartsWith("10.9.0.", task.Networks.Single(n => n.Network.Id == network.Id).Addresses[0], StringComparison.Ordinal);
        await cluster.Client.Services.RemoveAsync(task.ServiceId);
        await cluster.WaitUntilAsync("the task is gone", static state => state.Count<ClusterTask>() == 0);
    }

    [Fact]
    public async Task Workload_WithANetwork_Runs()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions { Time = new FakeTimeProvider() });
        await cluster.Client.Networks.CreateAsync(NetworkBuilder.Overlay("back"));

        await cluster.Client.Services.CreateAsync(ServiceBuilder.From(TestWorkload.Service("web", replicas: 3)).Network("back"));
        await cluster.ConvergeAsync();

        Assert.Equal(3, cluster.Workload.Running.Count);
    }

    [Fact]
    public async Task RealContainer_OnAnOverlayNetwork_IsToldThatTheNetworksAreFake()
    {
        var task = new ClusterTask { Networks = { new NetworkAttachment { Addresses = { "10.9.0.2/24" } } } };

        Exception error = await Assert.ThrowsAsync<TaskControllerException>(() => new FakeNodeNetworks().GetContainerNetworksAsync(task));

        MessageAssert.Mentions(error.Message, "Swarm.Testing", "UseFakeImage");
    }

    [Fact]
    public async Task Exec_InAService_HasInputSecretsAndConfigs()
    {
        await using TestCluster cluster = await StartAsync(static async process =>
        {
            if (process.Command is [])
            {
                return await process.RunUntilKilledAsync();
            }

            process.Write((await process.ReadInputAsync()).Span);
            process.Write([.. process.Command.Skip(1).SelectMany(path => process.Files[path])]);
            return 3;
        });
        await cluster.Client.Secrets.CreateAsync(
            new SecretSpec
            {
                Annotations = new() { Name = "key" },
                Data = ByteString.CopyFromUtf8("secret "),
            }
        );
        await cluster.Client.Configs.CreateAsync(
            new ConfigSpec
            {
                Annotations = new() { Name = "site" },
                Data = ByteString.CopyFromUtf8("config"),
            }
        );
        ClusterTask task = await RunAsync(cluster, Web.Container(static c => c.Secret("key").Config("site", "/etc/site")));

        await using TaskExec exec = await cluster.Client.Tasks.ExecAsync(task.Id, ["cat", "/run/secrets/key", "/etc/site"]);
        await exec.WriteInputAsync("input "u8.ToArray());
        List<ExecChunk> output = await exec.ReadOutputAsync().ToListAsync().AsTask().WaitAsync(TestLimits.Hang);

        Assert.Equal("input secret config", string.Concat(output.Select(static chunk => Encoding.UTF8.GetString(chunk.Data.Span))));
        Assert.Equal(3, exec.ExitCode);
    }

    [Fact]
    public async Task Exec_Disposed_StopsOnlyItsProgram()
    {
        var started = new TaskCompletionSource<FakeProcess>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using TestCluster cluster = await StartAsync(process =>
        {
            if (process.Command is ["sh"])
            {
                started.SetResult(process);
            }

            return process.RunUntilKilledAsync();
        });
        ClusterTask task = await RunAsync(cluster, Web);
        TaskExec exec = await cluster.Client.Tasks.ExecAsync(task.Id, ["sh"]);
        FakeProcess shell = await started.Task.WaitAsync(TestLimits.Hang);

        await exec.DisposeAsync();

        Assert.Equal(129, await shell.RunUntilKilledAsync().WaitAsync(TestLimits.Hang));
        Assert.True(shell.Container.IsRunning);
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(3, 0)]
    public async Task Broadcast_FromEachHost_ReachesEachHost(int managers, int workers)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = managers,
                Workers = workers,
                Time = new FakeTimeProvider(),
                ConfigureNode = static node => node.AddBroadcast(),
            }
        );
        var received = new ConcurrentQueue<string>();
        IBroadcastTopic<string>[] topics =
        [
            .. cluster.Nodes.Select(static node => node.Services.GetRequiredService<IClusterBroadcast>().GetTopic<string>("news")),
        ];
        Array.ForEach(topics, topic => topic.Subscribe((message, _) => Record(message), _ => Record("gap")));

        foreach ((int i, IBroadcastTopic<string> topic) in topics.Index())
        {
            topic.Publish($"{i}");
        }

        await cluster.WaitUntilAsync("all messages have arrived", _ => received.Count >= 9, TimeSpan.FromSeconds(30));
        Assert.Equal("000111222", string.Concat(received.Order()));

        Task Record(string message)
        {
            received.Enqueue(message);
            return Task.CompletedTask;
        }
    }

    private static Task<TestCluster> StartAsync(Func<FakeProcess, Task<int>> program) =>
        TestCluster.StartAsync(
            new TestClusterOptions
            {
                Workers = 0,
                Time = new FakeTimeProvider(),
                ConfigureNode = node => node.UseFakeImage("app", program),
            }
        );

    private static async Task<ClusterTask> RunAsync(TestCluster cluster, ServiceBuilder service)
    {
        await cluster.Client.Services.CreateAsync(service);
        await cluster.ConvergeAsync();
        await cluster.Client.Services.WaitAsync("web").WaitAsync(TestLimits.Hang);
        return cluster.State.All<ClusterTask>().Single();
    }
}
