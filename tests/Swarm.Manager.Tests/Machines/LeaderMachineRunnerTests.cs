// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Store;

namespace Swarm.Manager.Tests.Reactors;

/// <summary>Tests a runner that falls behind the store writer.</summary>
public sealed class LeaderMachineRunnerTests : IDisposable
{
    private const int Tasks = 20_000;
    private const int TasksPerCommand = 1_000;

    private readonly FakeTimeProvider _time = new();
    private readonly ManualMailbox _fast;
    private readonly ManualMailbox _slow;
    private readonly LocalProposer _log;
    private readonly StoreWriter _writer;
    private readonly RecordingMachine _machine = new();
    private readonly LeaderMachineRunner _runner;

    public LeaderMachineRunnerTests()
    {
        _fast = new ManualMailbox(_time);
        _slow = new ManualMailbox(_time);
        _log = new LocalProposer(_fast);
        _writer = new StoreWriter(new StoreWriterOptions(), _log, [], _fast, seed: 1);
        _writer.Start();
        _fast.Pump();
        for (int first = 0; first < Tasks; first += TasksPerCommand)
        {
            int from = first;
            Write(tx =>
            {
                for (int i = from; i < from + TasksPerCommand; i++)
                {
                    tx.Create(TestObjects.Task($"t{i:00000}", "n1"));
                }
            });
        }

        _runner = new LeaderMachineRunner(_writer, _slow, _machine, NullLogger.Instance);
        _runner.Start();
        _slow.Pump();
    }

    public void Dispose() => _log.Dispose();

    [Fact]
    public void Start_ManagerLeads_DeliversTheStateOnce()
    {
        Assert.Equal((1, 1, 0), (_machine.Resets, _machine.Terms, _machine.Changes.Count));
        Assert.Equal(Tasks, _machine.View.Count<ClusterTask>());
    }

    [Fact]
    public void Changes_MoreThanTheFeedKeeps_AreReplacedByTheDifferences()
    {
        // 15,000 changes to 50 tasks. The feed retains only 10,000.
        for (int round = 0; round < 300; round++)
        {
            ulong slot = (ulong)round + 2;
            Write(tx =>
            {
                for (int i = 0; i < 50; i++)
                {
                    tx.Update(tx.Get<ClusterTask>($"t{i * 300:00000}")!.WithSlot(slot));
                }
            });
        }

        Write(static tx => tx.Remove<ClusterTask>("t00001"));
        Write(static tx => tx.Create(TestObjects.Task("new", "n1")));
        _slow.Pump();

        Assert.Equal((1, 1), (_machine.Resets, _machine.Terms));
        Assert.Equal(52, _machine.Changes.Count);
        Assert.All(_machine.Changes, change => Assert.Same(_writer.Committed.Get<ClusterTask>(change.Subject.Id), change.New));
        Assert.Equal("t00001", Assert.Single(_machine.Changes, static change => change.Action == ChangeAction.Remove).Old!.Id);
    }

    [Fact]
    public void Changes_AfterLostChanges_AreDeliveredAsUsual()
    {
        for (int round = 0; round < 11; round++)
        {
            ulong slot = (ulong)round + 2;
            Write(tx =>
            {
                for (int i = 0; i < TasksPerCommand; i++)
                {
                    tx.Update(tx.Get<ClusterTask>($"t{i:00000}")!.WithSlot(slot));
                }
            });
        }

        _slow.Pump();
        _machine.Changes.Clear();

        Write(static tx => tx.Update(tx.Get<ClusterTask>("t00001")!.WithSlot(99)));
        _slow.Pump();

        StoreChange change = Assert.Single(_machine.Changes);
        Assert.Equal((12ul, 99ul), (((ClusterTask)change.Old!).Slot, ((ClusterTask)change.New!).Slot));
    }

    [Fact]
    public void Leading_TermEnds_IsCanceledAndReplaced()
    {
        CancellationToken first = _runner.Leading;
        Assert.False(first.IsCancellationRequested);

        _log.StepDown(_writer.LeadingTerm, "test");
        _fast.Pump();
        _slow.Pump();
        Assert.True(first.IsCancellationRequested);

        _time.Advance(TimeSpan.FromSeconds(1));
        _fast.Pump();
        _slow.Pump();
        Assert.False(_runner.Leading.IsCancellationRequested);
    }

    [Fact]
    public void Messages_ToManyStreams_LetOtherWorkRun_AndArriveBeforeTheEnd()
    {
        var sink = new MessageSink();
        var streams = new List<long>();
        Task[] calls =
        [
            .. Enumerable.Range(0, 1_000).Select(_ => _runner.ServeAsync(sink, (stream, _) => streams.Add(stream), CancellationToken.None)),
        ];
        _slow.Pump();
        int before = -1;

        _slow.Post(() =>
        {
            _runner.Step(_ =>
            {
                streams.ForEach(stream => _machine.Outputs.Send(stream, "message"));
                streams.ForEach(stream => _machine.Outputs.Close(stream, null));
            });
            _slow.Post(() => before = sink.Count);
        });
        _slow.Pump();

        Assert.InRange(before, 0, 100);
        Assert.Equal(1_000, sink.Count);
        Assert.All(calls, static call => Assert.True(call.IsCompletedSuccessfully));
    }

    [Theory]
    [InlineData(typeof(KeyNotFoundException))]
    [InlineData(typeof(InvalidOperationException))]
    public void Request_StateMachineThrows_EndsItsStreamWithAnError(Type bug)
    {
        void Process(string request, DateTimeOffset now) => throw (Exception)Activator.CreateInstance(bug)!;

        Task call = _runner.ServeAsync(
            new MessageSink(),
            (stream, _) => _runner.StartReading(stream, new EndlessRequests(), Process, default),
            default
        );
        _slow.Pump();

        SwarmException error = Assert.IsType<SwarmException>(call.Exception?.InnerException);
        Assert.Equal(SwarmErrorCode.Internal, error.Code);
        Assert.IsType(bug, error.InnerException);
    }

    private void Write(Action<IStoreTransaction> command)
    {
        Task written = _writer.SubmitAsync("test", command);
        _fast.Pump();
        Assert.True(written.IsCompletedSuccessfully);
    }

    private sealed class EndlessRequests : IAsyncStreamReader<string>
    {
        public string Current => "request";

        public Task<bool> MoveNext(CancellationToken cancellationToken) => Task.FromResult(true);
    }

    private sealed class MessageSink : IServerStreamWriter<string>
    {
        public int Count { get; private set; }

        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(string message) => Task.FromResult(++Count);
    }
}
