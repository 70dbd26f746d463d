// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using static Swarm.Runtime.Process.Tests.ExecutorFixture;

namespace Swarm.Runtime.Process.Tests;

/// <summary>Tests tasks that only become RUNNING once they are listening.</summary>
[Level(TestLevel.Long)]
public sealed class PortWaitTests : IAsyncDisposable
{
    private const string ListenLater =
        "echo ready; until [ -e go ]; do sleep 0.05; done; echo http tcp 8080 >$SWARM_PORTS_FILE; sleep 1000";

    private readonly ExecutorFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task Start_RunningWhenListening_CompletesWithThePort()
    {
        (ITaskController controller, Task started) = await BeginAsync(ListenLater);
        await SaidAsync(controller, "ready");
        Assert.False(started.IsCompleted);

        await File.WriteAllTextAsync(Path.Combine(_fixture.TasksDirectory, "t1", "work", "go"), "", TestContext.Current.CancellationToken);
        await started.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);

        PortStatus? ports = await ((IPortStatusSource)controller).GetPortStatusAsync(TestContext.Current.CancellationToken);
        Assert.Equal(("http", 8080u), (Assert.Single(ports!.Ports).Name, ports.Ports[0].PublishedPort));
    }

    [Fact]
    public async Task Start_CommandEndsWithoutAPort_Completes()
    {
        (ITaskController controller, Task started) = await BeginAsync("exit 3");

        await started.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);

        Assert.Equal(3, (await ExitAsync(controller)).ExitCode);
    }

    [Fact]
    public async Task Start_CanceledWhileItWaits_CanBeStopped()
    {
        using var cancel = new CancellationTokenSource();
        (ITaskController controller, Task started) = await BeginAsync(ListenLater, cancel.Token);
        await SaidAsync(controller, "ready");

        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => started);
        await controller.ShutdownAsync(TestContext.Current.CancellationToken);

        await Assert.ThrowsAsync<TaskExitException>(() => WaitAsync(controller));
    }

    private async Task<(ITaskController Controller, Task Started)> BeginAsync(string script, CancellationToken cancellationToken = default)
    {
        ProcessSpec spec = Shell(script);
        spec.RunningWhenListening = true;
        ITaskController controller = _fixture.Controller(spec);
        await controller.PrepareAsync(TestContext.Current.CancellationToken);
        return (controller, controller.StartAsync(cancellationToken));
    }
}
