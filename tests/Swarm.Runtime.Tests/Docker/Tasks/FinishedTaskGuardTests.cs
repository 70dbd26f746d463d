// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Docker.Tests.Engine;

/// <summary>
/// Someone restarts the container of a finished task. The managers have already replaced the task, so the container must be stopped.
/// </summary>
public sealed class FinishedTaskGuardTests : IAsyncDisposable
{
    private const string Started =
        """{"Type":"container","Action":"start","Actor":{"ID":"c1","Attributes":{"swarm.owner.node.id":"node","com.docker.swarm.task.id":"task1"}}}""";

    private readonly TaskCompletionSource _restarted = New();
    private readonly TaskCompletionSource _stopped = New();
    private readonly FakeEngine _fake;
    private volatile bool _runs;

    public FinishedTaskGuardTests() => _fake = new FakeEngine(AnswerAsync);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task ContainerStartedAgain_AfterItsTaskHasEnded_IsStopped()
    {
        await using var executor = new DockerExecutor(_fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());
        await Assert.ThrowsAsync<TaskExitException>(() => controller.WaitAsync(Cancel));

        _runs = true;
        _restarted.SetResult();

        await _stopped.Task.WaitAsync(TestLimits.Hang, Cancel);
    }

    [Fact]
    public async Task ContainerStartedAgain_WhileTheAgentWasOff_IsStopped()
    {
        _runs = true;
        await using var executor = new DockerExecutor(_fake.Options());
        ClusterTask ended = OneContainer.Task();
        ended.Status = new ClusterTaskStatus { State = TaskState.Failed };
        await using ITaskController controller = OneContainer.ControllerOf(executor, ended);

        await executor.ConfigureAsync(new Node { Id = "node" }, Cancel);

        await _stopped.Task.WaitAsync(TestLimits.Hang, Cancel);
    }

    [Fact]
    public async Task ContainerStartedAgain_WhileItsTaskIsDesired_Continues()
    {
        _runs = true;
        await using var executor = new DockerExecutor(_fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());
        Task end = controller.WaitAsync(Cancel);

        await executor.ConfigureAsync(new Node { Id = "node" }, Cancel);

        Assert.False(end.IsCompleted);
        Assert.DoesNotContain(_fake.Calls, static call => call.Method == "POST");
    }

    public async ValueTask DisposeAsync() => await _fake.DisposeAsync();

    private static TaskCompletionSource New() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task AnswerAsync(FakeCall call)
    {
        switch (call.Path)
        {
            case "/events" when call.Query.Contains("\"oom\"", StringComparison.Ordinal):
                await call.JsonAsync("");
                break;
            case "/events":
                await call.BeginAsync();
                await _restarted.Task.WaitAsync(call.Stop);
                await call.ChunkAsync(Started + "\n");
                await call.HangAsync();
                break;
            case "/containers/json":
                await call.JsonAsync(
                    JsonSerializer.Serialize(
                        new[]
                        {
                            new
                            {
                                OneContainer.Id,
                                State = _runs ? "running" : "exited",
                                Labels = OneContainer.Labels(),
                            },
                        }
                    )
                );
                break;
            case "/containers/c1/stop":
                _runs = false;
                await call.NoContentAsync();
                _stopped.TrySetResult();
                break;
            default:
                await call.JsonAsync(OneContainer.Inspection(_runs ? OneContainer.Running : OneContainer.Ended(137)));
                break;
        }
    }
}
