// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Systems;
using Swarm.EngineApi.Tests.Support;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.EngineApi.Tests.Clusters;

/// <summary>Tests a node's responses in each state, and that each state survives a restart.</summary>
public sealed class ClusterStateTests : IAsyncDisposable
{
    private readonly EngineKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public async Task Inactive_OnlyAcceptsInitAndJoin()
    {
        EngineApp app = await _kit.StartAsync();

        AssertError(503, NodeStates.NoSwarm, await app.GetAsync("/swarm"));
        AssertError(503, NodeStates.NoSwarm, await app.GetAsync("/swarm/unlockkey"));
        AssertError(503, NodeStates.NoSwarm, await app.PostAsync("/swarm/update?version=1", "{}"));
        AssertError(503, NodeStates.NoSwarm, await app.UnlockAsync("SWMKEY-1-x"));
        AssertError(503, "This node is not part of a swarm", await app.LeaveAsync());
        AssertError(503, "This node is not part of a swarm", await app.LeaveAsync("?force=1"));
        AssertError(500, "invalid join token", await app.JoinAsync("bogus"));
        Assert.Equal("inactive", await app.GetStateAsync());
        Assert.Equal(("inactive", "", false), Describe(app));
        Assert.Equal("inactive", await (await _kit.RestartAsync(app)).GetStateAsync());
    }

    [Fact]
    public async Task Manager_RejectsAnotherCluster_AndLeavesOnlyWithForce()
    {
        EngineApp app = await _kit.StartAsync();
        EngineResponse created = await app.InitAsync();
        Assert.Equal((200, $"\"{app.Node.NodeId}\"\n"), (created.Status, created.Body));
        string cluster = app.Node.ClusterId;

        // 'docker swarm init' reads this status next, to get the address for the join command.
        JsonElement manager = (await app.GetAsync($"/nodes/{app.Node.NodeId}")).Json.GetProperty("ManagerStatus");
        Assert.Equal((true, "10.0.0.1:2377"), (manager.GetProperty("Leader").GetBoolean(), manager.GetProperty("Addr").GetString()));

        app = await _kit.RestartAsync(app);

        Assert.Equal(("active/manager", cluster), (await app.GetStateAsync(), app.Node.ClusterId));
        Assert.Equal(("active", "", true), Describe(app));
        AssertError(503, ClusterMembership.AlreadyInSwarm, await app.InitAsync());
        AssertError(503, ClusterMembership.AlreadyInSwarm, await app.JoinAsync("bogus"));
        AssertError(409, "swarm is not locked", await app.UnlockAsync("bogus"));
        AssertError(
            503,
            "You are attempting to leave the swarm on a node that is participating as a manager. Removing the last manager erases all "
                + "current state of the swarm. Use `--force` to ignore this message. ",
            await app.LeaveAsync()
        );
        AssertEmpty(await app.LeaveAsync("?force=1"));
        Assert.Equal("inactive", await app.GetStateAsync());
    }

    [Fact]
    public async Task Worker_CannotReadTheCluster_AndLeavesWithoutForce()
    {
        EngineApp manager = await _kit.StartAsync();
        Assert.Equal(200, (await manager.InitAsync()).Status);
        EngineApp worker = await _kit.StartAsync("node2");
        AssertEmpty(await worker.JoinAsync(await manager.GetTokenAsync("Worker")));

        worker = await _kit.RestartAsync(worker);

        Assert.Equal("active/worker", await worker.GetStateAsync());
        Assert.Equal(("active", "", false), Describe(worker));
        DockerSwarmInfo info = SwarmInfo.Create(worker.Node);
        await Eventually.TrueAsync(() => (info = SwarmInfo.Create(worker.Node)).RemoteManagers is not null);
        Assert.Equal(new DockerPeer { NodeId = manager.Node.NodeId, Addr = "10.0.0.1:2377" }, Assert.Single(info.RemoteManagers!));
        Assert.Equal("10.0.0.2", info.NodeAddr);
        AssertError(503, NodeStates.Worker, await worker.GetAsync("/swarm"));
        AssertError(503, NodeStates.Worker, await worker.UnlockAsync("bogus"));
        AssertError(503, ClusterMembership.AlreadyInSwarm, await worker.InitAsync());
        AssertError(503, ClusterMembership.AlreadyInSwarm, await worker.JoinAsync("bogus"));
        AssertError(503, NodeStates.Worker, await worker.InitAsync(",\"ForceNewCluster\":true"));
        AssertEmpty(await worker.LeaveAsync());
        Assert.Equal("inactive", await worker.GetStateAsync());
    }

    [Fact]
    public async Task Locked_NeedsTheRightKey()
    {
        EngineApp app = await _kit.StartAsync();
        Assert.Equal(200, (await app.InitAsync(",\"AutoLockManagers\":true")).Status);
        string key = (await app.GetAsync("/swarm/unlockkey")).Json.GetProperty("UnlockKey").GetString()!;
        await Eventually.TrueAsync(() => IsLocked(app.Place));

        app = await _kit.RestartAsync(app);

        Assert.Equal("locked", await app.GetStateAsync());
        Assert.Equal(("locked", NodeStates.Locked, false), Describe(app));
        AssertError(503, NodeStates.Locked, await app.GetAsync("/swarm"));
        AssertError(503, ClusterMembership.AlreadyInSwarm, await app.InitAsync());
        AssertError(503, ClusterMembership.LeaveLocked, await app.LeaveAsync());
        AssertError(400, "invalid key string", await app.UnlockAsync("bogus"));
        string wrong = UnlockKey.Create(TestIssuer.Instance).Text;
        AssertError(401, "swarm could not be unlocked: invalid key provided", await app.UnlockAsync(wrong));
        AssertEmpty(await app.UnlockAsync(key));
        Assert.Equal("active/manager", await app.GetStateAsync());
        await Eventually.TrueAsync("the cluster can be read", async () => (await app.GetAsync("/swarm")).Status == 200);
    }

    [Fact]
    public async Task Locked_StillKnowsItsAddress()
    {
        EngineApp app = await _kit.StartAsync();
        Assert.Equal(200, (await app.InitAsync(",\"AutoLockManagers\":true,\"AdvertiseAddr\":\"10.0.0.7\"")).Status);
        await Eventually.TrueAsync(() => IsLocked(app.Place));

        app = await _kit.RestartAsync(app);

        DockerSwarmInfo info = SwarmInfo.Create(app.Node);
        Assert.Equal(("locked", "10.0.0.7"), (info.LocalNodeState, info.NodeAddr));
        Assert.Null(info.RemoteManagers);
    }

    [Fact]
    public async Task Locked_LeavesWithForce()
    {
        EngineApp app = await _kit.StartAsync();
        Assert.Equal(200, (await app.InitAsync(spec: """{"EncryptionConfig":{"AutoLockManagers":true}}""")).Status);
        await Eventually.TrueAsync(() => IsLocked(app.Place));
        app = await _kit.RestartAsync(app);
        Assert.Equal("locked", await app.GetStateAsync());

        AssertEmpty(await app.LeaveAsync("?force=1"));

        Assert.Equal("inactive", await app.GetStateAsync());
        Assert.Equal(200, (await app.InitAsync()).Status);
    }

    [Fact]
    public async Task Failed_SaysWhy_AndCanLeave()
    {
        EngineApp app = await _kit.StartAsync();
        Assert.Equal(200, (await app.InitAsync()).Status);
        EngineApp other = await _kit.StartAsync("node2");

        // While the node is down, another program takes its address.
        app = await _kit.RestartAsync(app, () =>
            other.Node.CreateClusterAsync(static o => o.Listen = "10.0.0.1:2377", TestContext.Current.CancellationToken)
        );

        Assert.Equal("error", await app.GetStateAsync());
        EngineResponse response = await app.GetAsync("/swarm");
        Assert.Equal(503, response.Status);
        Assert.Contains("10.0.0.1:2377", response.Error, StringComparison.Ordinal);
        Assert.Equal(("error", response.Error, false), Describe(app));
        AssertEmpty(await app.LeaveAsync());
        Assert.Equal("inactive", await app.GetStateAsync());
    }

    private static (string State, string Error, bool IsControlAvailable) Describe(EngineApp app)
    {
        DockerSwarmInfo info = SwarmInfo.Create(app.Node);
        return (info.LocalNodeState, info.ControlAvailable ? "" : info.Error, info.ControlAvailable);
    }

    private static void AssertError(int status, string text, EngineResponse response) =>
        Assert.Equal((status, text), (response.Status, response.Error));

    private static void AssertEmpty(EngineResponse response) =>
        Assert.Equal((200, "", "0"), (response.Status, response.Body, response.Headers["Content-Length"]));

    private static bool IsLocked(EnginePlace place)
    {
        try
        {
            ManagerKeys.Inspect($"/{place.Name}", null, place.Disk)?.Dispose();
            return false;
        }
        catch (ManagerLockedException)
        {
            return true;
        }
    }
}
