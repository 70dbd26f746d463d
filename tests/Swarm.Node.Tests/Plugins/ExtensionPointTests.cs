// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Runtime;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Hosting.Tests;

/// <summary>Tests controllers and placement plugins that the application adds to its managers.</summary>
public sealed class ExtensionPointTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public async Task Controller_GetsServicesOfTheHost_AndWritesToTheCluster()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        using IHost host = Build(static node =>
        {
            node.Services.AddSingleton(new Greeting("good-day"));
            node.AddController<Greeter>();
        });

        await host.StartAsync(token);

        using FeedReader feed = host.Services.GetRequiredService<SwarmNode>().Manager!.Writer.Feed.Subscribe(16, [ObjectKind.Config]);
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        Config? config = null;
        while (config is null && await feed.WaitAsync(limit.Token))
        {
            config = feed.TryRead(out FeedItem? item) ? item.View.All<Config>().FirstOrDefault() : null;
        }

        Assert.Equal("good-day", config?.Spec.Annotations.Name);
        await host.StopAsync(token);
    }

    [Fact]
    public async Task Controller_WithoutItsDependency_EndsTheStart()
    {
        using IHost host = Build(static node => node.AddController<Greeter>());

        InvalidOperationException e = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            host.StartAsync(TestContext.Current.CancellationToken)
        );

        Assert.Contains(nameof(Greeting), e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Controller_AddedTwice_NamesTheController()
    {
        using IHost host = Build(static node =>
        {
            node.Services.AddSingleton(new Greeting("good-day"));
            node.AddController<Greeter>().AddController<Greeter>();
        });

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => host.StartAsync(TestContext.Current.CancellationToken));

        MessageAssert.Mentions(e.Message, "two controllers", "'greeter'", "IController.Name");
    }

    [Fact]
    public async Task Controller_RegisteredAsAService_NamesTheRightMethod()
    {
        using IHost host = Build(static node =>
        {
            node.Services.AddSingleton(new Greeting("good-day"));
            node.Services.AddSingleton<IController, Greeter>();
        });

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => host.StartAsync(TestContext.Current.CancellationToken));

        Assert.Contains("Call AddController<T>()", e.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_temporary.At("state")));
    }

    [Fact]
    public async Task PlacementPlugin_GetsServicesOfTheHost_AndRejectsTheNode()
    {
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        using IHost host = Build(static node =>
        {
            node.Services.AddSingleton(new Greeting("good-day"));
            node.AddPlacementPlugin<Rejection>();
        });
        await host.StartAsync(cancellationToken);
        SwarmClient client = host.Services.GetRequiredService<SwarmClient>();

        await client.Services.CreateAsync(Swarm.Core.ServiceBuilder.Replicated("work").Work("work"), cancellationToken);

        await WaitForReasonAsync(client, "no good-day", cancellationToken).WaitAsync(TestLimits.Hang, cancellationToken);
        Node node = Assert.Single(await client.Nodes.ListAsync(cancellationToken: cancellationToken));
        Assert.Equal("rejection", node.Description.Engine.Labels[ApplicationLabels.PlacementPluginsLabel]);
        await host.StopAsync(cancellationToken);
    }

    [Fact]
    public async Task PlacementPlugin_AddedTwice_EndsTheStart()
    {
        using IHost host = Build(static node =>
        {
            node.Services.AddSingleton(new Greeting("good-day"));
            node.AddPlacementPlugin<Rejection>().AddPlacementPlugin<Rejection>();
        });

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => host.StartAsync(TestContext.Current.CancellationToken));

        Assert.Contains("the name \"rejection\" of plugin", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SecretDriver_GetsServicesOfTheHost_AndProvidesTheDataOfEachTask()
    {
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        var data = new TaskCompletionSource<(string Task, string Data)>(TaskCreationOptions.RunContinuationsAsynchronously);
        using IHost host = Build(node =>
        {
            node.Services.AddSingleton(new Greeting("good-day"));
            node.AddSecretDriver<Vault>("vault")
                .UseInProcessExecutor(executor => executor.Register("read", (context, _) =>
                    {
                        data.TrySetResult((context.Task.Id, Encoding.UTF8.GetString(context.GetSecret("password")!.Value.Span)));
                        return Task.CompletedTask;
                    }));
        });
        await host.StartAsync(cancellationToken);
        SwarmClient client = host.Services.GetRequiredService<SwarmClient>();

        await client.Secrets.CreateAsync(
            new SecretSpec
            {
                Annotations = new Annotations { Name = "password" },
                Driver = new Driver { Name = "vault" },
            },
            cancellationToken
        );
        await client.Services.CreateAsync(
            Swarm.Core.ServiceBuilder.Replicated("read").Work(work => work.Name("read").Secret("password")),
            cancellationToken
        );

        (string task, string read) = await data.Task.WaitAsync(TestLimits.Hang, cancellationToken);
        Assert.Equal($"good-day {task}", read);
        await host.StopAsync(cancellationToken);
    }

    // The node may not be ready at first, in which case the task reports a different reason.
    private static async Task WaitForReasonAsync(SwarmClient client, string reason, CancellationToken cancellationToken)
    {
        await foreach (ObjectChange<ClusterTask> change in client.Tasks.WatchAsync("work", cancellationToken: cancellationToken))
        {
            if (change.Value.GetProblem().Contains(reason, StringComparison.Ordinal))
            {
                return;
            }
        }
    }

    private IHost Build(Action<ISwarmBuilder> add)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        add(
            builder
                .Services.AddFixedIds()
                .AddSwarmNode(o =>
                {
                    o.StateDirectory = _temporary.At("state");
                    o.Addresses.Listen = AddSwarmNodeTests.FreeAddress();
                })
                .UseInProcessExecutor(static _ => { })
        );
        return builder.Build();
    }

    private sealed record Greeting(string Word);

    /// <summary>Ensures that the cluster has a config containing the greeting.</summary>
    private sealed class Greeter(Greeting greeting) : IController
    {
        public string Name => "greeter";

        public void Initialize(IControllerInitContext context) { }

        public void OnChanged(in StoreChange change, IStoreReader head) { }

        public bool Reconcile(IControllerContext context) =>
            context.Head.GetByName<Config>(greeting.Word) is null
            && !context.TryUpdate(tx =>
                tx.Create(
                    new Config
                    {
                        Id = tx.Ids.NewId(),
                        Spec = new ConfigSpec
                        {
                            Annotations = new Annotations { Name = greeting.Word },
                            Data = Google.Protobuf.ByteString.CopyFromUtf8(greeting.Word),
                        },
                    }
                )
            );
    }

    /// <summary>Provides the greeting and the task ID.</summary>
    private sealed class Vault(Greeting greeting) : ISecretDriver
    {
        public Task<ReadOnlyMemory<byte>> GetSecretAsync(SecretSpec secret, ClusterTask task, CancellationToken cancellationToken) =>
            Task.FromResult<ReadOnlyMemory<byte>>(Encoding.UTF8.GetBytes($"{greeting.Word} {task.Id}"));
    }

    /// <summary>Rejects all nodes.</summary>
    private sealed class Rejection(Greeting greeting) : IFilterPlugin
    {
        public string Name => "rejection";

        public string? Filter(PlacementContext context, NodeInfo node) => $"no {greeting.Word}";
    }
}
