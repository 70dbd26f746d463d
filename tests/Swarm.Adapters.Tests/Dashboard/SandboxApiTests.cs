// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Details;
using Swarm.Dashboard.Rows;
using Swarm.Dashboard.Tests.Support;
using Swarm.Testing;

namespace Swarm.Dashboard.Tests;

/// <summary>Lists and removes runs, sandboxes and warm pools through the dashboard's API.</summary>
public sealed class SandboxApiTests
{
    [Fact]
    public async Task Reader_SeesSandboxesRunsAndPools()
    {
        await using TestCluster cluster = await StartAsync();
        await using DashboardApp app = await DashboardApp.StartAsync(cluster.Client);
        await cluster.Client.Sandboxes.SetPoolAsync("warm", Sandbox.Image("lab:1").Label("course", "101"), size: 1);
        Sandbox lab = await cluster.Client.Sandboxes.ClaimAsync("warm", "alice");
        await cluster.Client.RunAsync(RunBuilder.Image("crash:1"), new RunOptions { Id = "report" });
        await Eventually.TrueAsync("the exit is recorded", async () => (await ReadAsync(app, "failed")).Total == 1);

        SandboxPage page = await ReadAsync(app, "RUNNING course=101");
        SandboxRow row = Assert.Single(page.Rows);
        Assert.Equal($"alice lab:1 warm {lab.TaskId} {lab.NodeId}", $"{row.Id} {row.Image} {row.Pool} {row.Task} {row.Node}");
        Assert.Equal(TimeSpan.FromHours(1), row.ExpiresAt - row.CreatedAt);
        Assert.Equal("warm", Assert.Single(page.Pools).Id);

        SandboxRow run = Assert.Single((await ReadAsync(app, "run")).Rows);
        Assert.Contains("3", run.Reason, StringComparison.Ordinal);
        Assert.Equal("stopped", (await app.GetAsync($"api/tasks/{run.Task}")).GetText("condition"));
        foreach (string path in new[] { $"api/tasks/{lab.TaskId}", "api/overview", "api/objects", "api/changes" })
        {
            Assert.Equal(200, (await app.GetAsync(path)).Status);
        }
    }

    [Fact]
    public async Task Reader_SeesASuspendedSandbox()
    {
        await using TestCluster cluster = await StartAsync();
        await using DashboardApp app = await DashboardApp.StartAsync(cluster.Client);
        Sandbox lab = await cluster.Client.Sandboxes.GetOrCreateAsync("a", Sandbox.Image("lab:1").SuspendWhenIdle(TimeSpan.FromHours(1)));

        await lab.SuspendAsync();

        SandboxRow row = Assert.Single((await ReadAsync(app, "suspended")).Rows);
        Assert.Equal(("suspended", true, 3600), (row.State, row.CanSuspend, row.IdleTimeoutSeconds));
    }

    [Fact]
    public async Task Reader_SeesWhatOnlyOneNodeHas_AndMeasuresItWithoutResuming()
    {
        await using TestCluster cluster = await StartAsync();
        await using DashboardApp app = await DashboardApp.StartAsync(cluster.Client);
        SandboxBuilder spec = Sandbox
            .Image("lab:1")
            .SuspendWhenIdle(TimeSpan.FromHours(1))
            .Container(static c => c.Volume("home", "/home"));
        Sandbox lab = await cluster.Client.Sandboxes.GetOrCreateAsync("a", spec);
        await lab.Files.WriteAsync("/home/note", "kept");
        await lab.SuspendAsync();
        await Eventually.TrueAsync("it is saved", async () => (await ReadAsync(app, "")).Rows[0].Protection == "local");
        DataSnapshot snapshot = await lab.SnapshotAsync("good");

        NodeDataPage data = await new NodeDataReader(cluster.Client, lab.NodeId).ReadAsync(CancellationToken.None);
        IReadOnlyList<DiskUsageRow> usage = await new NodeDataReader(cluster.Client, lab.NodeId).MeasureAsync(CancellationToken.None);

        Assert.Equal("home", Assert.Single(data.Volumes).Id);
        Assert.Equal(("good", "workspace a"), (data.Snapshots[0].Name, data.Snapshots[0].Source));
        Assert.Equal(["1 volume: home", "1 workspace: a", $"1 snapshot: {snapshot.Id}"], data.Losses);
        Assert.Equal(4, usage.Single(static row => row.Id == "volume home").Bytes);
        Assert.Equal(200, (await app.GetAsync($"api/nodes/{lab.NodeId}/data")).Status);
        Assert.Equal(200, (await app.GetAsync($"api/nodes/{lab.NodeId}/disk")).Status);
        Assert.Contains(
            "no other node",
            Assert.Single((await ReadAsync(app, "suspended")).Rows).ProtectionReason,
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Reader_SeesAMoveInProgress()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Workers = 1,
                ConfigureNode = node => node.UseFakeImage("db", static process => process.RunUntilKilledAsync()),
            }
        );
        ServiceSpec spec = ServiceBuilder
            .Replicated("db")
            .Container(static c => c.Image("db").Volume("rows", "/data"))
            .StopDelay(TimeSpan.FromMinutes(1));
        await (await cluster.Client.Services.CreateAsync(spec)).WaitAsync();
        await Eventually.TrueAsync("the volume is known", async () => (await cluster.Client.Volumes.ListLocalAsync()).Count == 1);
        var reader = new NodeDataReader(cluster.Client, (await cluster.Client.Volumes.ListLocalAsync())[0].NodeId);
        using var cancel = new CancellationTokenSource();

        Task move = cluster.Client.Volumes.MoveAsync("rows", cancellationToken: cancel.Token);

        await Eventually.TrueAsync("the move is shown", async () =>
            (await reader.ReadAsync(cancel.Token)).Volumes is [{ Copy.Slots: ["db.1"], Operation: { Kind: "move", Step: "stopping" } }]
        );
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => move);
    }

    [Fact]
    public async Task Remove_NeedsPermission_AndSparesALaterSandboxWithTheSameId()
    {
        const string Id = "../a?b#\u202E";
        await using TestCluster cluster = await StartAsync();
        await using DashboardApp app = await DashboardApp.StartAsync(cluster.Client);
        SandboxOperations sandboxes = cluster.Client.Sandboxes;
        await sandboxes.GetOrCreateAsync(Id, Sandbox.Image("lab:1"));
        ApiResult stale = await app.PostAsync("api/actions/preview", Request(null));
        await sandboxes.RemoveAsync(Id);
        await sandboxes.GetOrCreateAsync(Id, Sandbox.Image("lab:1"));
        ApiResult current = await app.PostAsync("api/actions/preview", Request(null));

        Assert.Equal("Remove sandbox '../a?b#\uFFFD'?", current.GetText("title"));
        Assert.Equal(409, (await app.PostAsync("api/actions", Request(stale))).Status);
        Assert.Equal(403, (await app.PostAsync("api/actions", Request(current), "bob")).Status);
        Assert.Equal(200, (await app.PostAsync("api/actions", Request(current))).Status);
        Assert.Equal(404, (await app.PostAsync("api/actions", Request(current))).Status);

        static string Request(ApiResult? preview) =>
            JsonSerializer.Serialize(
                new ActionRequest("removeSandbox", Id) { Version = preview?.GetText("version") },
                DashboardJson.Default.ActionRequest
            );
    }

    [Fact]
    public async Task List_OfTenThousand_IsPagedNewestFirst()
    {
        var reader = new SandboxReader(new ManySandboxes(), new NoNodes());

        SandboxPage first = await reader.ReadAsync("", "", CancellationToken.None);
        SandboxPage second = await reader.ReadAsync("", first.Next!, CancellationToken.None);
        SandboxPage filtered = await reader.ReadAsync("user-000", "", CancellationToken.None);

        Assert.Equal(10_000, second.Total);
        Assert.Equal(
            Enumerable.Range(9_900, 100).Reverse().Select(static i => $"user-{i}"),
            first.Rows.Concat(second.Rows).Select(static row => row.Id)
        );
        Assert.Equal(10, filtered.Rows.Count);
        Assert.Null(filtered.Next);
    }

    [Fact]
    public async Task List_OnAManagerWithoutSandboxes_IsEmpty()
    {
        await using var manager = new FakeTasks();
        await using DashboardApp app = await DashboardApp.StartAsync(manager.Client);

        Assert.Empty((await ReadAsync(app, "")).Rows);
    }

    [Fact]
    public void LiveStream_ShowsARun_UntilItFinishes()
    {
        var rows = new ClusterRows();

        Assert.Equal("run", Assert.Single(Report(TaskState.Running).Tasks).Kind);
        Assert.Single(Report(TaskState.Complete).Removed);

        ClusterState Report(TaskState state)
        {
            ClusterTask task = Samples.Task(Samples.Service("run", 1), slot: 0, state: state, desired: TaskState.Complete);
            task.ServiceId = "";
            rows.Put(task);
            return rows.Read(rows.TakeChanges(), null);
        }
    }

    private static Task<TestCluster> StartAsync() =>
        TestCluster.StartAsync(
            new TestClusterOptions
            {
                Workers = 0,
                ConfigureNode = static node =>
                    node.UseFakeImage("lab:1", static p => p.RunUntilKilledAsync()).UseFakeImage("crash:1", static _ => Task.FromResult(3)),
            }
        );

    private static async Task<SandboxPage> ReadAsync(DashboardApp app, string filter)
    {
        ApiResult result = await app.GetAsync($"api/sandboxes?filter={Uri.EscapeDataString(filter)}", "bob");
        return result.Json.Deserialize(DashboardJson.Default.SandboxPage)!;
    }

    private sealed class NoNodes : NodeOperations
    {
        public override Task<IReadOnlyList<Node>> ListAsync(
            ListNodesRequest.Types.Filters? filters = null,
            CancellationToken cancellationToken = default
        ) => Task.FromResult<IReadOnlyList<Node>>([]);
    }

    private sealed class ManySandboxes : SandboxOperations
    {
        public override Task<IReadOnlyList<SandboxPool>> ListPoolsAsync(CancellationToken cancellationToken = default) =>
            Task.FromResult<IReadOnlyList<SandboxPool>>([]);

        // Multiplying by a prime shuffles the numbers.
        public override IAsyncEnumerable<Sandbox> ListAsync(
            SandboxListOptions? options = null,
            CancellationToken cancellationToken = default
        ) => Enumerable.Range(0, 10_000).Select(static i => Listed(i * 7919 % 10_000)).ToAsyncEnumerable();
    }

    // Sandboxes with the same creation time straddle the page boundary.
    private static Sandbox Listed(int number)
    {
        var info = new SandboxInfo
        {
            Id = $"user-{number:D4}",
            TaskId = $"t{number:D4}",
            CreatedAt = new Timestamp { Seconds = number / 20 },
        };
        return new Sandbox(new SwarmClient(TestDoubles.Invoker), new SandboxSession(TestDoubles.Calls, info));
    }
}
