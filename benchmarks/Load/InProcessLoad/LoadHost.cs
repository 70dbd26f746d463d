// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Hosting;
using Swarm.Runtime;
using Swarm.Store;

namespace Load.InProcessLoad;

/// <summary>An application that embeds a single-node cluster.</summary>
internal sealed class LoadHost : IAsyncDisposable
{
    private const string Work = "wait";
    private readonly DirectoryInfo _state;
    private readonly IHost _host;
    private readonly SwarmNode _node;
    private string _service = "";

    private LoadHost(DirectoryInfo state)
    {
        _state = state;
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder
            .Services.AddSwarmNode(node =>
            {
                node.StateDirectory = Path.Combine(state.FullName, "node");
                node.Addresses.Listen = Loopback.FindAddress();
            })
            .UseInProcessExecutor(work => work.Register(Work, (context, stop) => Task.Delay(Timeout.InfiniteTimeSpan, context.Time, stop)));
        _host = builder.Build();
        _node = _host.Services.GetRequiredService<SwarmNode>();
    }

    internal static async Task<LoadHost> StartAsync()
    {
        var host = new LoadHost(Directory.CreateDirectory(Path.Combine(BenchmarkDisk.Root, Path.GetRandomFileName())));
        await host._host.StartAsync();
        await host.WatchAsync((view, _) => view.All<Node>().Any(n => n.Status?.State == NodeStatus.Types.State.Ready));
        return host;
    }

    /// <summary>Creates a service and waits until all its tasks are RUNNING.</summary>
    internal async Task RunServiceAsync(int tasks)
    {
        int running = 0;
        Task allRun = WatchAsync(
            (_, changes) =>
            {
                running += changes.Count(c =>
                    c.New is ClusterTask { Status.State: TaskState.Running } && c.Old is not ClusterTask { Status.State: TaskState.Running }
                );
                return running == tasks;
            }
        );
        Service service = await _node.Client.Services.CreateAsync(
            new ServiceSpec
            {
                Annotations = new Annotations { Name = "load" },
                Task = new TaskSpec { Generic = InProcessExecutor.Pack(new InProcessSpec { Name = Work }) },
                Replicated = new ReplicatedService { Replicas = (ulong)tasks },
            }
        );
        _service = service.Id;
        await allRun;
    }

    /// <summary>Removes the service and waits until all its tasks are deleted.</summary>
    internal async Task RemoveServiceAsync()
    {
        Task allGone = WatchAsync((view, _) => view.Get<Service>(_service) is null && !view.TasksByService(_service).Any());
        await _node.Client.Services.RemoveAsync(_service);
        await allGone;
    }

    public async ValueTask DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
        _state.Delete(recursive: true);
    }

    // Watches commits until one satisfies the condition.
    private async Task WatchAsync(Func<StoreView, IReadOnlyList<StoreChange>, bool> isLast)
    {
        using FeedReader feed = _node.Manager!.Writer.Feed.Subscribe(capacity: 1_000_000);
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(5));
        while (await feed.WaitAsync(limit.Token))
        {
            while (feed.TryRead(out FeedItem? item))
            {
                if (isLast(item.View, item.Changes))
                {
                    return;
                }
            }
        }

        throw new InvalidOperationException("the node stopped");
    }
}
