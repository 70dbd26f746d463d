// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;

namespace Swarm.Client.Tests;

/// <summary>Tests the client against a real control service, over the in-memory transport.</summary>
public sealed class SwarmClientTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Resolve_IdNameOrBeginningOfTheId_FindsIt()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service web = await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);
        await manager.Client.Services.CreateAsync(TestObjects.Spec("web2"), Cancellation);

        Assert.Equal(web.Id, (await manager.Client.Services.ResolveAsync(web.Id, Cancellation)).Id);
        Assert.Equal(web.Id, (await manager.Client.Services.ResolveAsync("web", Cancellation)).Id);
        Assert.Equal(web.Id, (await manager.Client.AcceptIdPrefixes().Services.ResolveAsync(web.Id[..10], Cancellation)).Id);
    }

    [Fact]
    public async Task Resolve_OneCharacter_IsNotTheBeginningOfAnId()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service web = await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);

        await AssertRejectedAsync(SwarmErrorCode.NotFound, $"service {web.Id[..1]} not found", () =>
            manager.Client.AcceptIdPrefixes().Services.ResolveAsync(web.Id[..1], Cancellation)
        );
        Assert.Equal(web.Id, (await manager.Client.AcceptIdPrefixes().Services.ResolveAsync(web.Id[..4], Cancellation)).Id);
    }

    [Fact]
    public async Task Remove_NameThatIsAnIdPrefix_RemovesNothing()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service web = await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);

        await AssertRejectedAsync(SwarmErrorCode.NotFound, $"service {web.Id[..4]} not found", () =>
            manager.Client.Services.RemoveAsync(web.Id[..4], Cancellation)
        );
    }

    [Fact]
    public async Task Resolve_NoneOrSeveral_IsRejected()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "same"));
        await manager.PutAsync(TestObjects.Node("n2", "same"));

        await AssertRejectedAsync(SwarmErrorCode.NotFound, "node nothere not found", () =>
            manager.Client.Nodes.ResolveAsync("nothere", Cancellation)
        );
        await AssertRejectedAsync(SwarmErrorCode.InvalidArgument, "node same is ambiguous (2 matches found): use the full ID", () =>
            manager.Client.Nodes.ResolveAsync("same", Cancellation)
        );
        await AssertRejectedAsync(SwarmErrorCode.NotFound, "node n not found", () => manager.Client.Nodes.ResolveAsync("n", Cancellation));
        await AssertRejectedAsync(SwarmErrorCode.InvalidArgument, "service: an ID or a name is required", () =>
            manager.Client.Services.ResolveAsync("", Cancellation)
        );
    }

    [Fact]
    public async Task List_TooLargeForAMessage_ComesInParts()
    {
        await using TestManager manager = await TestManager.StartAsync(new ControlServiceOptions { MaxResponseBytes = 64 * 1024 });
        ByteString data = ByteString.CopyFrom(new byte[40_000]);
        for (int i = 0; i < 5; i++)
        {
            await manager.PutAsync(
                new Config
                {
                    Id = $"a{i}{new string('z', 23)}",
                    Spec = new ConfigSpec
                    {
                        Annotations = new Annotations { Name = $"c{i}" },
                        Data = data,
                    },
                }
            );
        }

        IReadOnlyList<Config> configs = await manager.Client.Configs.ListAsync(cancellationToken: Cancellation);

        Assert.Equal(["c0", "c1", "c2", "c3", "c4"], configs.Select(static c => c.Spec.Annotations.Name));
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            manager.Client.Configs.ListAsync(new() { IdPrefixes = { "a" } }, Cancellation)
        );
        Assert.Equal(SwarmErrorCode.ResourceExhausted, error.Code);
    }

    [Fact]
    public async Task Update_AnotherWriterWasFaster_ReadsAgain()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service service = await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);
        int tries = 0;

        Service updated = await manager.Client.Services.EditAsync(
            service.Id,
            spec =>
            {
                if (tries++ == 0)
                {
                    // Another client updates the service between this client's read and write.
                    Service seen = manager.Writer.Committed.Get<Service>(service.Id)!;
                    manager
                        .WriteAsync(tx =>
                            tx.Update(
                                seen.WithSpec(
                                    seen.Spec.WithAnnotations(new Annotations { Name = "web", Labels = { ["other"] = "writer" } })
                                )
                            )
                        )
                        .Wait(Cancellation);
                }

                spec.Replicated.Replicas = 9;
            },
            Cancellation
        );

        Assert.Equal(2, tries);
        Assert.Equal(9UL, updated.Spec.Replicated.Replicas);
        Assert.Equal("writer", updated.Spec.Annotations.Labels["other"]);
    }

    [Fact]
    public async Task Errors_KeepTheirCodeAndText()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.Client.Secrets.CreateAsync(
            new SecretSpec
            {
                Annotations = new Annotations { Name = "s" },
                Data = ByteString.CopyFromUtf8("x"),
            },
            Cancellation
        );

        await AssertRejectedAsync(SwarmErrorCode.AlreadyExists, "name conflicts with an existing object: secret s already exists", () =>
            manager.Client.Secrets.CreateAsync(
                new SecretSpec
                {
                    Annotations = new Annotations { Name = "s" },
                    Data = ByteString.CopyFromUtf8("x"),
                },
                Cancellation
            )
        );
    }

    [Fact]
    public async Task Wait_Converges_ReportsEachStepOnce()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service service = await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);
        var seen = new List<string>();

        // Each report starts the next task, so every check but the last finds one more task running.
        var progress = new Reporter(p =>
        {
            seen.Add($"{p.Running}/{p.Desired} {p.Phase}");
            if (p.Running < 2)
            {
                manager.PutAsync(TestObjects.Task($"t{p.Running}", service, p.Running + 1)).Wait(Cancellation);
            }
        });
        ServiceProgress last = await manager.Client.Services.WaitAsync(
            service.Id,
            new ServiceWaitOptions { StableFor = TimeSpan.FromSeconds(1) },
            progress,
            Cancellation
        );

        Assert.Equal(ServicePhase.Converged, last.Phase);
        Assert.Equal(["0/2 Converging", "1/2 Converging", "2/2 Converged"], seen);
    }

    [Fact]
    public async Task Wait_TimeRunsOut_SaysHowFarAndWhy()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service service = await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);
        await manager.PutAsync(TestObjects.Task("a", service, 1, TaskState.Pending, "", "no suitable node"));

        await AssertRejectedAsync(
            SwarmErrorCode.DeadlineExceeded,
            "service web: 0/2 tasks are running after 300 s (web.1: no suitable node)",
            () => manager.Client.Services.WaitAsync(service.Id, cancellationToken: Cancellation)
        );
    }

    [Fact]
    public async Task Wait_NodeOfTheTaskIsDown_SaysSo()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Node down = TestObjects.Node("n1", "node-1");
        down.Status.State = NodeStatus.Types.State.Down;
        await manager.PutAsync(down);
        Service service = await manager.Client.Services.CreateAsync(TestObjects.Spec("web", replicas: 1), Cancellation);
        await manager.PutAsync(TestObjects.Task("a", service, 1, TaskState.Assigned));

        await AssertExplainedAsync(
            manager,
            service,
            "service web: 0/1 tasks are running after 300 s (",
            "web.1 is assigned to node-1, which is not READY",
            ")"
        );
    }

    [Fact]
    public async Task Wait_GlobalServiceWithoutASuitableNode_SaysWhy()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        ServiceSpec spec = TestObjects.Spec("web");
        spec.Global = new GlobalService();
        spec.Task.Placement = new Placement { Constraints = { "node.labels.gpu==true" } };

        await AssertExplainedAsync(
            manager,
            await manager.Client.Services.CreateAsync(spec, Cancellation),
            "service web: 0/0 tasks are running after 300 s (",
            "no node can run it; node-1: does not meet node.labels.gpu==true",
            "). Add the missing label to a node with \"swarmctl node update NODE --label-add KEY=VALUE\" "
                + "(in C#: Nodes.UpdateAsync), or change the constraints"
        );
    }

    [Fact]
    public async Task Wait_UpdatePaused_FailsWithItsMessage()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service service = TestObjects.Service();
        service.UpdateStatus = new UpdateStatus
        {
            State = UpdateStatus.Types.UpdateState.Paused,
            Message = "update paused due to no suitable node",
        };
        await manager.PutAsync(service);

        await AssertRejectedAsync(
            SwarmErrorCode.FailedPrecondition,
            "service web is paused: the update failed (no suitable node). Fix the service with \"swarmctl service update web\" "
                + "(in C#: Services.UpdateAsync). If the cause was outside the service, retry with "
                + "\"swarmctl service update web --force\" (in C#: increment Task.ForceUpdate)",
            () => manager.Client.Services.WaitAsync("s1", cancellationToken: Cancellation)
        );
    }

    [Fact]
    public async Task Wait_UpdateRolledBack_FailsWithTheErrorOfItsTask()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service service = TestObjects.Service(replicas: 1);
        service.UpdateStatus = new UpdateStatus
        {
            State = UpdateStatus.Types.UpdateState.RollbackCompleted,
            Message = "update rolled back due to failure or early termination of task bad",
        };
        ClusterTask failed = TestObjects.Task("bad", service, 1, TaskState.Failed, err: "command not found: /nope");
        failed.DesiredState = TaskState.Shutdown;
        await manager.PutAsync(service);
        await manager.PutAsync(failed);
        await manager.PutAsync(TestObjects.Task("good", service));

        await AssertRejectedAsync(
            SwarmErrorCode.FailedPrecondition,
            "service web was rolled back: the update failed (command not found: /nope). Show the failed change with \"swarmctl service "
                + "diff web\" (in C#: Services.GetHistoryAsync), and fix it with \"swarmctl service update web\" "
                + "(in C#: Services.UpdateAsync)",
            () => manager.Client.Services.WaitAsync("s1", cancellationToken: Cancellation)
        );
    }

    [Fact]
    public async Task RollBack_GoesBackToTheSpecBefore()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service service = await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), Cancellation);
        await manager.Client.Services.EditAsync(service.Id, static s => s.Replicated.Replicas = 9, Cancellation);

        Assert.Equal(service.Spec, (await manager.Client.Services.RollBackAsync(service.Id, Cancellation)).Spec);
    }

    [Fact]
    public async Task Logs_Lines_ComeAsSent()
    {
        var lines = new LogLines(
            new LogMessage { Data = ByteString.CopyFromUtf8("one") },
            new LogMessage { Data = ByteString.CopyFromUtf8("two") }
        );
        await using TestManager manager = await TestManager.StartAsync(logs: lines);
        var read = new List<string>();

        await foreach (
            LogMessage line in manager.Client.Logs.ReadAsync(new LogSelector { ServiceIds = { "s" } }, cancellationToken: Cancellation)
        )
        {
            read.Add(line.Data.ToStringUtf8());
        }

        Assert.Equal(["one", "two"], read);
        Assert.Equal(["s"], lines.LastRequest!.Selector.ServiceIds);
    }

    // The reason is not on the tasks themselves. It is reported during the wait and included in the error.
    private static async Task AssertExplainedAsync(TestManager manager, Service service, string before, string reason, string after)
    {
        var reasons = new List<string>();
        await AssertRejectedAsync(SwarmErrorCode.DeadlineExceeded, before + reason + after, () =>
            manager.Client.Services.WaitAsync(
                service.Id,
                progress: new Reporter(p => reasons.Add(p.Reason)),
                cancellationToken: Cancellation
            )
        );
        Assert.Equal(reason, reasons[^1]);
    }

    private static async Task AssertRejectedAsync(SwarmErrorCode code, string text, Func<Task> action)
    {
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(action);
        Assert.Equal((code, text), (error.Code, error.Message));
    }

    private sealed class Reporter(Action<ServiceProgress> report) : IProgress<ServiceProgress>
    {
        public void Report(ServiceProgress value) => report(value);
    }

    [Fact]
    public async Task CreateOrUpdate_Repeated_WritesOnlyAChange()
    {
        await using TestManager manager = await TestManager.StartAsync();
        ServiceOperations services = manager.Client.Services;
        await manager.Client.Secrets.CreateAsync(
            new()
            {
                Annotations = new() { Name = "key" },
                Data = Google.Protobuf.ByteString.CopyFromUtf8("1"),
            }
        );
        static ServiceSpec Web(int replicas) =>
            ServiceBuilder.Replicated("web", replicas).Image("nginx").Container(static c => c.Secret("key"));

        ServiceHandle[] first = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => services.CreateOrUpdateAsync(Web(3), Cancellation)));
        Service same = await services.CreateOrUpdateAsync(Web(3), Cancellation);
        Service scaled = await services.CreateOrUpdateAsync(Web(4), Cancellation);

        Assert.All(first, handle => Assert.Equal(same.Id, handle.Id));
        Assert.Null(same.PreviousSpec);
        Assert.Equal((same.Id, 3UL, 4UL), (scaled.Id, scaled.PreviousSpec.Replicated.Replicas, scaled.Spec.Replicated.Replicas));
    }
}
