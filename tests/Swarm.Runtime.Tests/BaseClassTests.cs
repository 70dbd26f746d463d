// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Runtime.Tests;

public sealed class BaseClassTests
{
    private static readonly ClusterTask Mine = new()
    {
        Id = "t1",
        Spec = new TaskSpec { Generic = new GenericRuntimeSpec { Kind = "own" } },
    };

    [Fact]
    public async Task Executor_DescribesItsPlugin_AndTakesTasksOfItsKindOnly()
    {
        var executor = new OwnExecutor();

        PluginDescription plugin = Assert.Single((await executor.DescribeAsync(TestContext.Current.CancellationToken)).Engine.Plugins);
        Assert.Equal((RuntimePlugins.PluginType, "own"), (plugin.Type, plugin.Name));
        Assert.IsType<OwnController>(executor.CreateController(Mine, ITaskDependencies.None));
        var container = new ClusterTask
        {
            Id = "t2",
            Spec = new TaskSpec { Container = new ContainerSpec() },
        };
        Assert.False(executor.CanRun(container));
        var rejected = Assert.Throws<SwarmException>(() => executor.CreateController(container, ITaskDependencies.None));
        Assert.Equal(SwarmErrorCode.InvalidArgument, rejected.Code);
        MessageAssert.Mentions(rejected.Message, "t2", "'docker'", "'own'");
    }

    [Fact]
    public async Task Controller_EachCall_CallsOverride_TerminateCallsShutdown()
    {
        var controller = new OwnController(Mine);
        CancellationToken none = CancellationToken.None;

        await controller.PrepareAsync(none);
        await controller.StartAsync(none);
        await controller.UpdateAsync(new ClusterTask { Id = "t1", Slot = 7 }, none);
        await controller.ShutdownAsync(none);
        await controller.TerminateAsync(none);
        await controller.RemoveAsync(none);

        Assert.Equal(["prepare 0", "start 0", "shutdown 7", "shutdown 7", "remove 7"], controller.Calls);
    }

    [Fact]
    public async Task Controller_FileErrors_BecomeTaskErrors()
    {
        var controller = new OwnController(Mine) { OnCall = () => throw new IOException("disk full") };

        var failed = await Assert.ThrowsAsync<TaskControllerException>(() => controller.PrepareAsync(CancellationToken.None));

        Assert.Equal((TaskControllerErrorKind.Fatal, "task t1: disk full"), (failed.Kind, failed.Message));
        Assert.IsType<IOException>(failed.InnerException);
    }

    [Fact]
    public async Task Controller_Closed_EveryCallFailsWithClosed()
    {
        var controller = new OwnController(Mine);
        Task wait = controller.WaitAsync(CancellationToken.None);

        await controller.DisposeAsync();
        await controller.DisposeAsync();

        Assert.Equal(TaskControllerErrorKind.Closed, (await Assert.ThrowsAsync<TaskControllerException>(() => wait)).Kind);
        Func<Task>[] calls =
        [
            () => controller.UpdateAsync(Mine),
            () => controller.PrepareAsync(),
            () => controller.StartAsync(),
            () => controller.WaitAsync(),
            () => controller.ShutdownAsync(),
            () => controller.TerminateAsync(),
            () => controller.RemoveAsync(),
        ];
        foreach (Func<Task> call in calls)
        {
            Assert.Equal(TaskControllerErrorKind.Closed, (await Assert.ThrowsAsync<TaskControllerException>(call)).Kind);
        }

        Assert.Empty(controller.Calls);
    }

    [Fact]
    public async Task Controller_CallerCancels_EndsCallBeforeAndDuringWait()
    {
        var controller = new OwnController(Mine);
        using var cancel = new CancellationTokenSource();
        Task wait = controller.WaitAsync(cancel.Token);

        cancel.Cancel();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => wait);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => controller.PrepareAsync(cancel.Token));
        Assert.Empty(controller.Calls);
    }

    [Fact]
    public async Task Controller_WorkIsCanceled_WaitEndsWithAnError()
    {
        var controller = new OwnController(Mine) { WaitError = new OperationCanceledException() };
        TaskExitException ended = await Assert.ThrowsAsync<TaskExitException>(() => controller.WaitAsync());
        Assert.Equal((TaskExitException.UnknownExitCode, "task: the work was canceled"), (ended.ExitCode, ended.Message));

        // This is how an HTTP client reports a timeout. The work may still be running.
        var slow = new OwnController(Mine) { WaitError = new OperationCanceledException("timeout", new TimeoutException()) };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => slow.WaitAsync());
    }

    private sealed class OwnExecutor() : ExecutorBase("own")
    {
        public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
            Task.CompletedTask;

        protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies) =>
            new OwnController(task);
    }

    private sealed class OwnController(ClusterTask task) : TaskControllerBase(task)
    {
        public List<string> Calls { get; } = [];

        public Action OnCall { get; init; } = static () => { };

        public Exception? WaitError { get; init; }

        protected override Task OnPrepareAsync(CancellationToken stop) => Note("prepare");

        protected override Task OnStartAsync(CancellationToken stop) => Note("start");

        protected override Task OnWaitAsync(CancellationToken stop) =>
            WaitError is { } error ? Task.FromException(error) : Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, stop);

        protected override Task OnShutdownAsync(CancellationToken stop) => Note("shutdown");

        protected override Task OnRemoveAsync(CancellationToken stop) => Note("remove");

        private Task Note(string call)
        {
            OnCall();
            Calls.Add($"{call} {Definition.Slot}");
            return Task.CompletedTask;
        }
    }
}
