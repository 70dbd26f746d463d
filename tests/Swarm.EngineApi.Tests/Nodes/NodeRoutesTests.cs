// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.Api.Objects;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Nodes;

public sealed class NodeRoutesTests : IAsyncLifetime
{
    private readonly EngineCluster _cluster = new();

    private const string Unchanged = """{"Labels":{},"Role":"manager","Availability":"active"}""";

    private EngineApp App => _cluster.App;

    private string Id => App.Node.NodeId;

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Get_ByIdNameAndPrefix_ReturnsTheNode()
    {
        foreach (string reference in (string[])[Id, "node1", Id[..8]])
        {
            EngineResponse response = await App.GetAsync($"/v1.50/nodes/{reference}");

            Assert.Equal((200, Id), (response.Status, response.Json.GetProperty("ID").GetString()));
            Assert.Equal("ready", response.Json.GetProperty("Status").GetProperty("State").GetString());
            Assert.True(response.Json.GetProperty("ManagerStatus").GetProperty("Leader").GetBoolean());
        }
    }

    [Fact]
    public async Task Update_LabelsAndAvailability_AppearInLists()
    {
        EngineResponse response = await UpdateAsync("""{"Labels":{"zone":"a"},"Role":"manager","Availability":"pause"}""");

        Assert.Equal((200, "", "0"), (response.Status, response.Body, response.Headers["Content-Length"]));
        JsonElement spec = (await App.GetAsync("/nodes")).Json[0].GetProperty("Spec");
        Assert.Equal("""{"Labels":{"zone":"a"},"Role":"manager","Availability":"pause"}""", spec.GetRawText());

        // The node still belongs to the cluster, although Docker's spec does not say so.
        Assert.Equal(1, await CountAsync("""{"node.label":{"zone=a":true},"membership":{"accepted":true}}"""));
    }

    /// <summary>"docker node update" reads the node first, and the managers can update its status in the meantime.</summary>
    [Fact]
    public async Task Update_AfterAChangeOfTheState_Succeeds_ButNotAfterAChangeOfTheSpec()
    {
        await using var kit = new EngineKit();
        EngineApp app = await kit.StartManagerAsync();
        string path = FormattableString.Invariant($"/nodes/{app.Node.NodeId}/update?version={await ReadVersionAsync(app)}");
        await app.Node.Manager!.Writer.SubmitAsync(
            "state",
            tx =>
            {
                Node changed = tx.Get<Node>(app.Node.NodeId)!.Clone();
                changed.Status.Message = "changed";
                tx.Update(changed);
            },
            TestContext.Current.CancellationToken
        );

        EngineResponse first = await app.PostAsync(path, """{"Labels":{"zone":"a"},"Role":"manager","Availability":"active"}""");
        EngineResponse second = await app.PostAsync(path, """{"Labels":{"zone":"b"},"Role":"manager","Availability":"active"}""");

        Assert.Equal((200, ""), (first.Status, first.Body));
        Assert.Equal((500, "rpc error: code = Unknown desc = update out of sequence"), (second.Status, second.Error));
    }

    [Theory]
    [InlineData("""{"role":{"manager":true}}""", 1)]
    [InlineData("""{"role":{"worker":true}}""", 0)]
    [InlineData("""{"role":{"worker":true,"manager":true}}""", 1)]
    [InlineData("""{"name":["nod"]}""", 1)]
    [InlineData("""{"name":["ode1"]}""", 0)]
    [InlineData("""{"id":["-"]}""", 0)]
    [InlineData("""{"label":["nosuch"]}""", 0)]
    [InlineData("""{"membership":["pending"]}""", 0)]
    public async Task List_Filter_SelectsNodes(string filters, int count) => Assert.Equal(count, await CountAsync(filters));

    [Theory]
    [InlineData("GET", "/nodes/self", null, 404, "node self not found")]
    [InlineData("POST", "/nodes/nosuch/update?version=1", Unchanged, 404, "node nosuch not found")]
    [InlineData("POST", "/nodes/node1/update", Unchanged, 400, "invalid node version '': strconv.ParseUint: parsing \"\": invalid syntax")]
    [InlineData("POST", "/nodes/node1/update?version=1", "{}", 400, "invalid Role: \"\"")]
    [InlineData("POST", "/nodes/node1/update?version=1", """{"Role":"worker"}""", 400, "invalid Availability: \"\"")]
    [InlineData("POST", "/nodes/node1/update?version=999999", Unchanged, 500, "rpc error: code = Unknown desc = update out of sequence")]
    [InlineData("DELETE", "/nodes/nosuch?force=1", null, 404, "node nosuch not found")]
    [InlineData("GET", "/nodes?filters=%7B%22bogus%22%3A%7B%221%22%3Atrue%7D%7D", null, 400, "invalid filter 'bogus'")]
    [InlineData("GET", "/nodes?filters=%7B%22role%22%3A%5B%22boss%22%5D%7D", null, 500, "Invalid role filter: 'boss'")]
    [InlineData("GET", "/nodes?filters=%7B%22membership%22%3A%5B%221%22%5D%7D", null, 500, "Invalid membership filter: '1'")]
    public async Task Request_Invalid_HasDockersError(string method, string path, string? body, int status, string text)
    {
        EngineResponse response = await App.SendAsync(new HttpMethod(method), path, body);

        Assert.Equal((status, text), (response.Status, response.Error));
    }

    [Fact]
    public async Task LastManager_CannotBeDemotedOrRemoved()
    {
        EngineResponse demoted = await UpdateAsync("""{"Role":"worker","Availability":"active"}""");
        EngineResponse removed = await App.SendAsync(HttpMethod.Delete, "/nodes/node1");

        Assert.Equal(
            (400, "rpc error: code = FailedPrecondition desc = attempting to demote the last manager of the swarm"),
            (demoted.Status, demoted.Error)
        );
        Assert.Equal(400, removed.Status);
        Assert.StartsWith(
            $"rpc error: code = FailedPrecondition desc = node {Id} is a cluster manager",
            removed.Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Worker_ReadyNode_IsRemovedOnlyWithForce()
    {
        await using var kit = new EngineKit();
        EngineApp manager = await kit.StartManagerAsync();
        EngineApp worker = await kit.StartAsync("node2");
        string token = manager.Node.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Worker;
        await worker.Node.JoinAsync("10.0.0.1:2377", token, TestContext.Current.CancellationToken);
        await EngineCluster.WaitForNodeAsync(manager, "node2");

        EngineResponse onWorker = await worker.GetAsync("/nodes");
        EngineResponse rejected = await manager.SendAsync(HttpMethod.Delete, "/nodes/node2");
        EngineResponse removed = await manager.SendAsync(HttpMethod.Delete, "/nodes/node2?force=1");

        Assert.Equal((503, NodeStates.Worker), (onWorker.Status, onWorker.Error));
        Assert.Equal(
            (400, $"rpc error: code = FailedPrecondition desc = node {worker.Node.NodeId} is not down and can't be removed"),
            (rejected.Status, rejected.Error)
        );
        Assert.Equal((200, "", 1), (removed.Status, removed.Body, (await manager.GetAsync("/nodes")).Json.GetArrayLength()));
    }

    private async Task<int> CountAsync(string filters) =>
        (await App.GetAsync("/nodes" + EngineCluster.Filters(filters))).Json.GetArrayLength();

    private async Task<EngineResponse> UpdateAsync(string spec) =>
        await App.PostAsync(FormattableString.Invariant($"/nodes/{Id}/update?version={await ReadVersionAsync(App)}"), spec);

    private static async Task<ulong> ReadVersionAsync(EngineApp app) =>
        (await app.GetAsync($"/nodes/{app.Node.NodeId}")).Json.GetProperty("Version").GetProperty("Index").GetUInt64();
}
