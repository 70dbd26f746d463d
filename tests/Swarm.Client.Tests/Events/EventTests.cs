// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Samples.Swarmctl;

namespace Swarm.Client.Tests.Events;

/// <summary>Tests cluster events, both through a real watch service and from individual changes.</summary>
public sealed class EventTests
{
    private static readonly Dictionary<string, string> _nodes = new(StringComparer.Ordinal) { ["n1"] = "node-1" };

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Watch_ChangesOfSeveralKinds_AreReportedInOrderWithNames()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        var open = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var options = new ObjectWatchOptions { ExistingReported = open.SetResult };
        await using IAsyncEnumerator<ClusterEvent> events = manager
            .Client.Events.WatchAsync(options, Cancellation)
            .GetAsyncEnumerator(Cancellation);
        Task<bool> next = events.MoveNextAsync().AsTask();
        await open.Task.WaitAsync(Cancellation);

        Service service = TestObjects.Service();
        ClusterTask task = TestObjects.Task("t1", service, state: TaskState.Starting);
        task.ServiceAnnotations = service.Spec.Annotations;
        await manager.PutAsync(service);
        await manager.PutAsync(task);
        var running = new ClusterTaskStatus { State = TaskState.Running };
        await manager.WriteAsync(tx => tx.Update(tx.Get<ClusterTask>("t1")!.WithStatus(running)));
        await manager.Client.Services.RemoveAsync("web", Cancellation);

        var seen = new List<string>();
        for (int i = 0; i < 4; i++)
        {
            Assert.True(await next);
            seen.Add($"{events.Current.Kind} {events.Current.Action}: {events.Current.Name} {events.Current.Text}");
            next = i < 3 ? events.MoveNextAsync().AsTask() : next;
        }

        Assert.Equal(
            [
                "Service create: web was created",
                "Task create: web.1 was created",
                "Task running: web.1 is running on node-1",
                "Service remove: web was removed",
            ],
            seen
        );
    }

    [Theory]
    [InlineData(TaskState.Running, TaskState.Failed, "exit 3", "failed", "failed on node-1: exit 3")]
    [InlineData(TaskState.Pending, TaskState.Assigned, "", "assigned", "was assigned to node-1")]
    [InlineData(TaskState.Running, TaskState.Complete, "", "complete", "exited without an error on node-1")]
    [InlineData(TaskState.Pending, TaskState.Pending, "no suitable node", "wait", "is waiting: no suitable node")]
    [InlineData(TaskState.Ready, TaskState.Shutdown, "", "shutdown", "canceled a task that had not started")]
    [InlineData(TaskState.Assigned, TaskState.Preparing, "", "", "")]
    public void Describe_StateOfATask_IsAnEventIfItMatters(TaskState before, TaskState after, string error, string action, string text)
    {
        Service service = TestObjects.Service();
        ClusterTask old = TestObjects.Task("t1", service, state: before);
        ClusterTask now = TestObjects.Task("t1", service, state: after, err: error);

        ClusterEvent? found = Describe(old, now).SingleOrDefault();

        Assert.Equal((action, text), (found?.Action ?? "", found?.Text ?? ""));
    }

    [Fact]
    public void Describe_FirstTaskOfAJob_HasItsNumber()
    {
        Service job = TestObjects.Service();
        job.Spec.ReplicatedJob = new ReplicatedJob { TotalCompletions = 1 };
        Service global = TestObjects.Service();
        global.Spec.Global = new GlobalService();

        Assert.Equal(["web.0", "web.node-1"], new[] { job, global }.Select(NameOfFirstTask));

        static string NameOfFirstTask(Service service)
        {
            ClusterTask old = TestObjects.Task("t1", service, slot: 0, state: TaskState.Starting);
            old.ServiceAnnotations = service.Spec.Annotations;
            ClusterTask now = old.Clone();
            now.Status.State = TaskState.Running;
            return Assert.Single(Describe(old, now, service)).Name;
        }
    }

    [Fact]
    public void Describe_Node_ReportsEachChange()
    {
        Node old = TestObjects.Node("n1", "node-1");
        Node now = old.Clone();
        now.Status.State = NodeStatus.Types.State.Down;
        now.Status.Message = "heartbeat failure";
        now.Spec.Availability = NodeSpec.Types.Availability.Drain;

        Assert.Equal(
            ["down: node-1 is DOWN (heartbeat failure)", "drain: node-1 changed availability to DRAIN"],
            Describe(old, now).Select(static e => $"{e.Action}: {e.Name} {e.Text}")
        );
    }

    [Fact]
    public void Describe_Service_ReportsTheSpecAndTheUpdate()
    {
        Service old = TestObjects.Service();
        Service now = old.Clone();
        now.Spec.Replicated.Replicas = 9;
        now.UpdateStatus = new UpdateStatus { State = UpdateStatus.Types.UpdateState.Paused, Message = "because" };

        Assert.Equal(["update", "update-paused"], Describe(old, now).Select(static e => e.Action));
        Assert.Empty(Describe(old, old.Clone()));
    }

    [Theory]
    [InlineData(StatusReason.CanariesStarting, StatusReason.CanariesAwaitingPromotion, "canary-waits")]
    [InlineData(StatusReason.CanariesAwaitingPromotion, StatusReason.CanariesPromoted, "canary-promoted")]
    public void Describe_Canaries_ReportsTheWaitAndThePromotion(StatusReason before, StatusReason after, string action)
    {
        Service old = TestObjects.Service();
        old.UpdateStatus = new UpdateStatus
        {
            State = UpdateStatus.Types.UpdateState.Updating,
            Message = StatusText.Create("any words", before),
        };
        Service now = old.Clone();
        now.UpdateStatus.Message = StatusText.Create("any words", after);

        Assert.Equal(action, Assert.Single(Describe(old, now)).Action);
    }

    [Fact]
    public async Task Command_Interrupted_PrintsTheEventsUntilThen()
    {
        await using TestManager manager = await TestManager.StartAsync();
        using var interrupt = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        await using var output = new LineWriter();
        var cli = new Cli(output, TextWriter.Null, manager.Time, _ => new SwarmClient(manager.Invoker, manager.Time), live: false);
        Task<int> command = App.RunAsync(
            cli,
            ["events", "--filter", "type=service", "--filter", "event=create", "--format", "{{.Type}} {{.Event}}"],
            interrupt.Token
        );

        await manager.CreateServicesUntilAsync(() => output.HasLine.IsCompleted || command.IsCompleted);
        await interrupt.CancelAsync();

        Assert.Equal(130, await command);
        Assert.StartsWith("service create\n", output.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Command_NobodyReadsItsOutput_EndsAfterTheNextEvent()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await using var output = new LineWriter();
        var cli = new Cli(output, TextWriter.Null, manager.Time, _ => new SwarmClient(manager.Invoker, manager.Time), live: false)
        {
            IsOutputClosed = static () => true,
        };
        Task<int> command = App.RunAsync(cli, ["events"], Cancellation);

        await manager.CreateServicesUntilAsync(() => command.IsCompleted);

        Assert.Equal(130, await command);
        Assert.Single(output.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }

    private static IEnumerable<ClusterEvent> Describe(IStoreObject old, IStoreObject now, params Service[] services) =>
        EventDescriber.Describe(
            new ObjectChange<IStoreObject>(ObjectChangeKind.Updated, now, old),
            _nodes,
            services.ToDictionary(static s => s.Id),
            TestManager.Now
        );

    private sealed class LineWriter : StringWriter
    {
        private readonly TaskCompletionSource _line = new();

        public LineWriter() => NewLine = "\n";

        public Task HasLine => _line.Task;

        public override void WriteLine(string? value)
        {
            base.WriteLine(value);
            _line.TrySetResult();
        }
    }
}
