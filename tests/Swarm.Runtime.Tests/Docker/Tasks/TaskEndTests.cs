// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;
using Swarm.Core;
using Swarm.Runtime.Docker.Tests.Networks;

namespace Swarm.Runtime.Docker.Tests.Engine;

public class TaskEndTests
{
    private const string Removed = "container web.1.task1 was removed externally";

    // An unrelated container, and the task's container.
    private static readonly string _list = JsonSerializer.Serialize(
        new[] { new { Id = "c2", Labels = OneContainer.Labels("task2") }, new { OneContainer.Id, Labels = OneContainer.Labels() } }
    );

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(137, true, "", "task: non-zero exit (137): out of memory: it exceeded its limit")]
    [InlineData(137, false, "", "task: non-zero exit (137): killed externally by SIGKILL")]
    [InlineData(143, false, "", "task: non-zero exit (143)")]
    [InlineData(128, false, "exec: no such file\n", "task: non-zero exit (128): exec: no such file")]
    [InlineData(0, false, "lost", "task: non-zero exit (0): lost")]
    public async Task Wait_ContainerThatFailed_SaysWhy(int code, bool outOfMemory, string error, string text)
    {
        await using FakeEngine fake = Engine(OneContainer.Ended(code, outOfMemory, error));

        TaskExitException end = await EndAsync(fake);
        Assert.Equal(code, end.ExitCode);
        Assert.Equal(outOfMemory, end.IsOutOfMemory);
        Assert.Equal(text, end.Message);
    }

    [Fact]
    public async Task Wait_KilledWithLimitedMemory_SaysThatItMayHaveBeenForThat()
    {
        await using FakeEngine fake = Engine(OneContainer.Ended(137), memory: 4096);

        MessageAssert.Mentions((await EndAsync(fake)).Message, "task: non-zero exit (137)", "SIGKILL", "memory limit", "4096 bytes");
        Assert.Single(fake.Calls, IsAboutMemory);
    }

    // During a forced removal, an engine kills the container, reports it as "removing" or "dead", and finally deletes it.
    [Theory]
    [InlineData("removing")]
    [InlineData("dead")]
    [InlineData(null)]
    public async Task Wait_RemovedByForce_SaysSoWhateverIsSeenFirst(string? status)
    {
        int looks = 0;
        object killed = new
        {
            Status = status,
            ExitCode = 137,
            StartedAt = "2026-01-01T00:00:00Z",
            FinishedAt = "2026-01-01T00:00:01Z",
        };
        await using var fake = new FakeEngine(call =>
        {
            if (call.Path == "/events")
            {
                return EventsAsync(call);
            }

            if (looks++ == 0)
            {
                return call.JsonAsync(OneContainer.Inspection(OneContainer.Running, memory: 4096));
            }

            if (status is null)
            {
                return call.RejectAsync(404, "No such container: c1");
            }

            return call.JsonAsync(OneContainer.Inspection(killed, memory: 4096));
        });

        TaskExitException end = await EndAsync(fake);
        Assert.Equal(Removed, end.Message);
        Assert.Equal(TaskExitException.UnknownExitCode, end.ExitCode);
        Assert.DoesNotContain(fake.Calls, IsAboutMemory);
    }

    [Fact]
    public async Task Wait_FailedByItselfAndIsBeingRemoved_KeepsItsOwnReason()
    {
        await using FakeEngine fake = Engine(
            new
            {
                Status = "removing",
                ExitCode = 3,
                StartedAt = "2026-01-01T00:00:00Z",
            }
        );

        Assert.Equal("task: non-zero exit (3)", (await EndAsync(fake)).Message);
    }

    [Fact]
    public async Task Wait_KilledByOwnNode_ReportsNoOtherReason()
    {
        object state = OneContainer.Running;
        await using var fake = new FakeEngine(call =>
        {
            state = call.Path == "/containers/c1/kill" ? OneContainer.Ended(137) : state;
            if (call.Path == "/events")
            {
                return EventsAsync(call);
            }

            if (call.Method == "POST")
            {
                return call.NoContentAsync();
            }

            return call.JsonAsync(OneContainer.Inspection(state));
        });
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());

        await controller.TerminateAsync(Cancel);

        TaskExitException end = await Assert.ThrowsAsync<TaskExitException>(() => controller.WaitAsync(Cancel));
        Assert.Equal("task: non-zero exit (137)", end.Message);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Start_ContainerIsRemovedEveryTime_LetsTheAgentRetryLater(bool meanwhile)
    {
        bool exists = false;
        await using var fake = new FakeEngine(call =>
        {
            exists = call.Path == "/containers/create" || (exists && call.Path != "/containers/c1/start");
            return call.Path switch
            {
                "/events" => HangAsync(call),
                "/containers/create" => call.JsonAsync("""{"Id":"c1"}""", 201),
                "/containers/c1/start" => call.RejectAsync(409, "container is marked for removal and cannot be started"),
                _ when call.Path.StartsWith("/images/", StringComparison.Ordinal) => call.JsonAsync("""{"Os":"linux"}"""),
                _ => exists
                    ? call.JsonAsync(OneContainer.Inspection(new { Status = "created", StartedAt = "0001-01-01T00:00:00Z" }))
                    : call.RejectAsync(404, "No such container: c1"),
            };
        });
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());
        await controller.PrepareAsync(Cancel);
        exists = meanwhile;

        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() => controller.StartAsync(Cancel));

        Assert.Equal(TaskControllerErrorKind.Temporary, error.Kind);
        Assert.Equal(5, fake.Calls.Count(static call => call.Path == "/containers/create"));
    }

    [Fact]
    public async Task Start_EngineCannotStartTheContainer_SaysSoInDockersWords()
    {
        await using var fake = new FakeEngine(static call =>
            call.Path == "/containers/c1/start"
                ? call.RejectAsync(400, "OCI runtime create failed")
                : call.JsonAsync(OneContainer.Inspection(new { Status = "created", StartedAt = "0001-01-01T00:00:00Z" }))
        );
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());

        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() => controller.StartAsync(Cancel));

        Assert.Equal("starting container failed: OCI runtime create failed", error.Message);
        Assert.Equal("c1", (await ((IContainerStatusSource)controller).GetContainerStatusAsync(Cancel))?.ContainerId);
    }

    [Fact]
    public async Task Wait_OutOfMemoryOfAChildAlone_IsNoFailure()
    {
        await using FakeEngine fake = Engine(OneContainer.Ended(0, outOfMemory: true));
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());

        await controller.WaitAsync(Cancel);
    }

    [Theory]
    [InlineData("no answer\non port 80\n", "unhealthy container: the health check exited with code 1: no answer on port 80")]
    [InlineData("", "unhealthy container: the health check exited with code 1")]
    [InlineData(null, "unhealthy container")]
    public async Task Wait_UnhealthyContainer_IsStoppedAndItsCheckToldAsReason(string? output, string text)
    {
        object[] log = output is null ? [] : [new { ExitCode = 0, Output = "old" }, new { ExitCode = 1, Output = output }];
        bool stopped = false;
        var networks = new ClusterNetworks();
        string[] drained = [];
        await using var fake = new FakeEngine(call =>
        {
            if (call.Path == "/containers/c1/stop")
            {
                stopped = true;
                drained = [.. networks.DrainedTasks];
            }

            if (call.Method == "POST")
            {
                return call.NoContentAsync();
            }

            if (call.Path == "/events")
            {
                return HangAsync(call);
            }

            return call.JsonAsync(
                OneContainer.Inspection(
                    stopped
                        ? OneContainer.Ended(143)
                        : new
                        {
                            Status = "running",
                            Running = true,
                            StartedAt = "2026-01-01T00:00:00Z",
                            Health = new { Status = "unhealthy", Log = log },
                        }
                )
            );
        });
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = executor.CreateController(
            OneContainer.Task(static s =>
                s.StopGracePeriod = Google.Protobuf.WellKnownTypes.Duration.FromTimeSpan(TimeSpan.FromSeconds(7))
            ),
            networks
        );

        TaskControllerException end = await Assert.ThrowsAsync<TaskControllerException>(() => controller.WaitAsync(Cancel));
        Assert.Equal(text, end.Message);
        Assert.Equal("t=7", Assert.Single(fake.Calls, static call => call.Path == "/containers/c1/stop").Query);

        // Clients must not be routed to a container that is stopping.
        Assert.Equal(["task1"], drained);
    }

    // The engine can hit disk errors while its containers are running.
    [Fact]
    public async Task Wait_EngineCannotReadTheContainerForAMoment_Continues()
    {
        int reads = 0;
        await using var fake = new FakeEngine(call =>
        {
            if (call.Path == "/events")
            {
                return EventsAsync(call);
            }

            if (call.Path == "/containers/json")
            {
                return call.JsonAsync(_list);
            }

            if (reads++ % 2 == 0)
            {
                return call.RejectAsync(500, "input/output error");
            }

            return call.JsonAsync(OneContainer.Inspection(OneContainer.Ended(3)));
        });

        Assert.Equal(3, (await EndAsync(fake)).ExitCode);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)] // The engine has disk errors, but its containers keep running.
    public async Task Wait_ContainerCannotBeReadForMinutes_FailsOnlyIfOthersCanBeRead(bool canReadOthers)
    {
        bool isRepaired = false;
        await using var fake = new FakeEngine(call =>
            call.Path switch
            {
                "/events" => EventsAsync(call),
                "/containers/json" => call.JsonAsync(_list),
                "/containers/c1/stop" => call.NoContentAsync(),
                "/containers/c2/json" when canReadOthers => call.JsonAsync(
                    OneContainer.Inspection(OneContainer.Running, id: "c2", taskId: "task2")
                ),
                _ => isRepaired && call.Path != "/containers/c2/json"
                    ? call.JsonAsync(OneContainer.Inspection(OneContainer.Ended(3)))
                    : call.RejectAsync(500, "input/output error"),
            }
        );
        DockerExecutorOptions options = fake.Options();
        options.CallTimeout = TimeSpan.FromHours(1);
        var time = new FakeTimeProvider();
        var log = new FakeLogger<DockerExecutor>();
        await using var executor = new DockerExecutor(options, time, log);
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());
        Task wait = controller.WaitAsync(Cancel);

        await AdvanceUntilAsync(() => fake.Calls.Any(static call => call.Path == "/containers/c2/json"));
        if (!canReadOthers)
        {
            isRepaired = true;
            await AdvanceUntilAsync(() => wait.IsCompleted);
        }

        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => wait);
        Assert.Equal(
            canReadOthers ? "the Docker Engine cannot inspect container web.1.task1: input/output error" : "task: non-zero exit (3)",
            error.Message
        );
        Assert.Equal(canReadOthers, fake.Calls.Any(static call => call.Path == "/containers/c1/stop"));
        Assert.Single(log.Collector.GetSnapshot(), static line =>
            line.Message.Contains("cannot inspect its container: input/output error", StringComparison.Ordinal)
        );

        Task AdvanceUntilAsync(Func<bool> condition) =>
            Eventually.TrueAsync(() =>
            {
                time.Advance(TimeSpan.FromSeconds(10));
                return condition();
            });
    }

    // The controller is new, as it would be after a node restart.
    [Fact]
    public async Task Stop_ContainerCannotBeRead_SendsAllRequests()
    {
        bool exists = true;
        await using var fake = new FakeEngine(call =>
        {
            exists = exists && call.Method != "DELETE";
            if (call.Path == "/events")
            {
                return HangAsync(call);
            }

            if (call.Path == "/containers/json")
            {
                return call.JsonAsync(_list);
            }

            if (call.Method != "GET")
            {
                return call.NoContentAsync();
            }

            return call.RejectAsync(exists ? 500 : 404, "the layer is damaged");
        });
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());

        await controller.ShutdownAsync(Cancel);
        await controller.TerminateAsync(Cancel);
        await controller.RemoveAsync(Cancel);

        Assert.Equal(
            ["POST /containers/c1/stop", "POST /containers/c1/kill", "DELETE /containers/c1"],
            fake.Calls.Where(static call => call.Method != "GET").Select(static call => $"{call.Method} {call.Path}").Distinct()
        );
    }

    [Fact]
    public async Task Start_EngineCannotReadTheContainer_IsTemporary()
    {
        await using var fake = new FakeEngine(static call => call.RejectAsync(500, "input/output error"));
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => controller.StartAsync(Cancel));

        Assert.Equal(SwarmErrorCode.Unavailable, error.Code);
        Assert.EndsWith("input/output error", error.Message, StringComparison.Ordinal);
    }

    // The task gets replaced. Otherwise its node would retry forever.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task PrepareAndStart_ContainerCannotBeReadForMinutes_Fail(bool isPrepared)
    {
        await using var fake = new FakeEngine(call =>
            call.Path switch
            {
                "/events" => HangAsync(call),
                "/containers/json" => call.JsonAsync(_list),
                "/containers/c1/stop" => call.NoContentAsync(),
                "/containers/c2/json" => call.JsonAsync(OneContainer.Inspection(OneContainer.Running, id: "c2", taskId: "task2")),
                _ => call.RejectAsync(500, "input/output error"),
            }
        );
        DockerExecutorOptions options = fake.Options();
        options.CallTimeout = TimeSpan.FromHours(1);
        var time = new FakeTimeProvider();
        await using var executor = new DockerExecutor(options, time);
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());
        Task Call() => isPrepared ? controller.StartAsync(Cancel) : controller.PrepareAsync(Cancel);

        Assert.Equal(SwarmErrorCode.Unavailable, (await Assert.ThrowsAsync<SwarmException>(Call)).Code);
        time.Advance(TimeSpan.FromMinutes(5));
        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(Call);

        MessageAssert.Mentions(error.Message, "cannot inspect", "web.1.task1", "input/output error");
        Assert.Equal(isPrepared, fake.Calls.Any(static call => call.Path == "/containers/c1/stop"));
    }

    // Containers can keep running while the engine is upgraded.
    [Fact]
    public async Task Wait_EngineHasNoCommonVersionForAMoment_Continues()
    {
        await using FakeEngine fake = Engine(OneContainer.Ended(3));
        fake.OldestApiVersion = "1.98";
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());
        Task wait = controller.WaitAsync(Cancel);
        await Eventually.TrueAsync(() => wait.IsCompleted || fake.Calls.Count > 2);

        fake.OldestApiVersion = "1.12";

        Assert.Equal(3, (await Assert.ThrowsAsync<TaskExitException>(() => wait)).ExitCode);
    }

    // A second request would run the program again if it has already exited.
    [Fact]
    public async Task Start_ConnectionClosesBeforeTheResponse_DoesNotResendTheRequest()
    {
        await using var fake = new FakeEngine(static call =>
            call.Path == "/containers/c1/start" ? Task.CompletedTask : call.JsonAsync(OneContainer.Inspection(new { Status = "created" }))
        );
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => controller.StartAsync(Cancel));

        Assert.Equal(SwarmErrorCode.Unavailable, error.Code);
        Assert.Single(fake.Calls, static call => call.Path == "/containers/c1/start");
    }

    [Theory]
    [InlineData(502)]
    [InlineData(504)]
    public async Task Start_ProxyGivesUp_IsNotSentToTheSameContainerAgain(int status)
    {
        await using var fake = new FakeEngine(call =>
            call.Method == "GET" ? call.JsonAsync(OneContainer.Inspection(new { Status = "created" })) : call.RejectAsync(status, "timeout")
        );
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());

        SwarmException first = await Assert.ThrowsAsync<SwarmException>(() => controller.StartAsync(Cancel));
        TaskControllerException second = await Assert.ThrowsAsync<TaskControllerException>(() => controller.StartAsync(Cancel));

        Assert.Equal((SwarmErrorCode.Unavailable, TaskControllerErrorKind.Temporary), (first.Code, second.Kind));
        Assert.Equal(["POST", "DELETE"], fake.Calls.Select(static call => call.Method).Where(static method => method != "GET"));
    }

    [Fact]
    public async Task Start_TaskExitedAndWasPrunedWhileTheNodeWasDown_KeepsItsExitCode()
    {
        Dictionary<string, string> attributes = OneContainer.Labels();
        attributes["exitCode"] = "3";
        string exit = JsonSerializer.Serialize(new { Action = "die", Actor = new { ID = OneContainer.Id, Attributes = attributes } });
        await using var fake = new FakeEngine(call =>
            call.Path switch
            {
                "/events" when call.Query.Contains("until=", StringComparison.Ordinal) => call.JsonAsync(exit),
                "/events" => HangAsync(call),
                _ => call.RejectAsync(404, "No such container"),
            }
        );
        Api.Objects.ClusterTask task = OneContainer.Task();
        task.Status = new() { State = Api.TaskState.Starting };
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, task);

        TaskControllerException start = await Assert.ThrowsAsync<TaskControllerException>(() => controller.StartAsync(Cancel));

        Assert.Equal(TaskControllerErrorKind.AlreadyStarted, start.Kind);
        Assert.Equal(3, (await Assert.ThrowsAsync<TaskExitException>(() => controller.WaitAsync(Cancel))).ExitCode);
    }

    private static FakeEngine Engine(object state, long memory = 0) =>
        new(call => call.Path == "/events" ? EventsAsync(call) : call.JsonAsync(OneContainer.Inspection(state, memory: memory)));

    private static async Task<TaskExitException> EndAsync(FakeEngine fake)
    {
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());
        return await Assert.ThrowsAsync<TaskExitException>(() => controller.WaitAsync(Cancel));
    }

    private static bool IsAboutMemory(FakeCall call) => call.Query.Contains("{\"oom\":true}", StringComparison.Ordinal);

    // Requests for past events complete, while requests for future events stay open.
    private static Task EventsAsync(FakeCall call) =>
        call.Query.Contains("until=", StringComparison.Ordinal) ? call.JsonAsync("") : HangAsync(call);

    private static async Task HangAsync(FakeCall call)
    {
        await call.BeginAsync();
        await call.HangAsync();
    }
}
