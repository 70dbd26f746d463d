// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Forwarding;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.EngineApi.Tests.Support;

/// <summary>A single-manager cluster for one test. The node's Docker Engine returns canned responses.</summary>
public sealed class EngineCluster : IAsyncLifetime
{
    private readonly EngineKit _kit = new();

    internal EngineApp App { get; private set; } = null!;

    internal FixedEngine Engine { get; } = new();

    /// <summary>Gets the committed state of the cluster.</summary>
    internal StoreView State => App.Node.Manager!.Writer.Committed;

    /// <summary>Creates the query string for a filtered list.</summary>
    internal static string Filters(string json) => "?filters=" + Uri.EscapeDataString(json);

    /// <summary>Waits until a manager's view of the cluster state matches a condition.</summary>
    internal static async Task WaitAsync(EngineApp manager, Func<StoreView, bool> condition)
    {
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        using FeedReader feed = manager.Node.Manager!.Writer.Feed.Subscribe();
        while (await feed.WaitAsync(limit.Token))
        {
            while (feed.TryRead(out FeedItem? item))
            {
                if (condition(item.View))
                {
                    return;
                }
            }
        }

        Assert.Fail("the manager stopped");
    }

    /// <summary>Waits until a node is ready and has reported its name.</summary>
    internal static Task WaitForNodeAsync(EngineApp manager, string name) =>
        WaitAsync(manager, state =>
            state.GetByName<Node>(name) is { Status.State: NodeStatus.Types.State.Ready, Description.Hostname.Length: > 0 }
        );

    public async ValueTask InitializeAsync()
    {
        App = await _kit.StartAsync(configure: services => services.AddSingleton<INodeEngine>(Engine));
        await App.Node.CreateClusterAsync(TestContext.Current.CancellationToken);
        await WaitForNodeAsync(App, "node1");
        await WaitForLeaderAsync(App.Node.Manager!.ManagerStatuses);
    }

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    // The manager list lags slightly behind the election.
    private static async Task WaitForLeaderAsync(ManagerStatusList managers)
    {
        var known = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        void Check(object? sender, EventArgs e)
        {
            if (managers.Members.Any(static m => m.IsLeader))
            {
                known.TrySetResult();
            }
        }

        managers.Changed += Check;
        Check(null, EventArgs.Empty);
        await known.Task.WaitAsync(TestLimits.Hang);
        managers.Changed -= Check;
    }
}
