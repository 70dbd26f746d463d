// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

public sealed class AgentLogTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly AgentWorld _world;

    public AgentLogTests()
    {
        _world = new AgentWorld(11, _manager);
        _manager.Assigned = static () => Samples.Complete("1", Samples.Put(Samples.Task("t1")), Samples.Put(Samples.Task("t2")));
        _world.Start();
        _world.Until(
            () => _manager.Sessions.Count > 0 && Running("t1") && Running("t2") && _manager.Session.Subscriptions is not null,
            "the tasks to run"
        );
    }

    [Fact]
    public void Subscription_WithoutFollow_GivesAllLinesAndCloses()
    {
        Write("t1", "one", "two");
        Write("t2", "three");
        Subscribe("s", follow: false, tail: -11);
        _world.Until(() => _manager.Completed.Contains("s"), "the stream to be completed");

        Assert.Equal(["one", "three", "two"], Lines("s").Order());
        Assert.True(_manager.Published["s"][^1].Close);
        Assert.Contains("logs t1 tail=-11", _world.Executor.Calls);
    }

    [Fact]
    public void Subscription_NothingMatches_ClosesAtOnce()
    {
        var selector = new LogSelector { TaskIds = { "elsewhere" } };
        _manager.Session.Subscriptions!.Send(new SubscriptionMessage { Id = "s", Selector = selector });
        _world.Until(() => _manager.Completed.Contains("s"), "the stream to be completed");
        Assert.True(Assert.Single(_manager.Published["s"]).Close);
    }

    [Fact]
    public void Subscription_Follow_GivesLaterLinesAndLaterTasksUntilClosed()
    {
        Subscribe("s", follow: true);
        Write("t1", "first");
        _world.Until(() => Lines("s").Contains("first"), "the first line");
        _manager.Session.Assignments[0].Send(Samples.Incremental("1", "2", Samples.Put(Samples.Task("late"))));
        _world.Until(() => Running("late"), "the late task");
        Write("late", "hello");
        _world.Until(() => Lines("s").Contains("hello"), "the line of the late task");

        _manager.Session.Subscriptions!.Send(new SubscriptionMessage { Id = "s", Close = true });
        _world.For(TimeSpan.FromSeconds(1));
        Write("t1", "unheard");
        _world.For(TimeSpan.FromSeconds(1));
        Assert.DoesNotContain("unheard", Lines("s"));
    }

    [Fact]
    public void Subscription_SlowManager_HoldsNoMoreThanTheBound()
    {
        Write("t1", [.. Enumerable.Range(0, 20_000).Select(static i => $"{i}")]);
        _manager.LogGate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _manager.Session.Subscriptions!.Send(
            new SubscriptionMessage
            {
                Id = "s",
                Selector = new LogSelector { TaskIds = { "t1" } },
            }
        );
        _world.For(TimeSpan.FromSeconds(10));
        Assert.Empty(Lines("s"));

        TaskCompletionSource gate = _manager.LogGate;
        _manager.LogGate = null;
        gate.SetResult();
        _world.Until(() => _manager.Completed.Contains("s"), "the stream to be completed");
        Assert.Equal(Enumerable.Range(0, 20_000).Select(static i => $"{i}"), Lines("s"));
        Assert.All(_manager.Published["s"], static message => Assert.InRange(message.CalculateSize(), 0, 128 * 1024));
    }

    [Theory]
    [InlineData("", 20_000)]
    [InlineData(LogBlocks.IdSuffix, 5)]
    public void Subscription_ManyLines_TakesFewStepsAndMessages(string suffix, int logMessages)
    {
        string id = "s" + suffix;
        string[] lines = [.. Enumerable.Range(0, 20_000).Select(static i => $"{i}")];
        Write("t1", lines);
        _world.For(TimeSpan.FromSeconds(1));
        long steps = _world.Loop.Steps;

        Subscribe(id, follow: false);
        _world.Until(() => _manager.Completed.Contains(id), "the stream to be completed");

        Assert.Equal(string.Join('\n', lines), string.Join('\n', Lines(id)));
        Assert.Equal(logMessages, Lines(id).Count());
        Assert.InRange(_manager.Published[id].Count, 1, 100);
        Assert.InRange(_world.Loop.Steps - steps, 1, 2000);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Follow_LimitedTaskFloods_FollowersShareItsBudgetAndLoseNothing(int followers)
    {
        string[] ids = FollowLimitedTask(followers);

        WriteNow("limited", 30_000);
        _world.For(TimeSpan.FromSeconds(2));

        // At 22 µs per line, the burst and two seconds of 0.05 CPUs are worth 18,000 lines.
        Assert.InRange(ids.Sum(id => Lines(id).Count()), 16_000, 20_000);
        _world.For(TimeSpan.FromMinutes(1));
        Assert.All(ids, id => Assert.Equal(30_000, Lines(id).Count()));
    }

    [Fact]
    public void Follow_LimitedTask_StoredAndOccasionalLinesAreNotDelayed()
    {
        string id = FollowLimitedTask(1)[0];

        Write("limited", [.. Enumerable.Repeat("stored", 30_000)], DateTimeOffset.UnixEpoch);
        for (int i = 1; i <= 10; i++)
        {
            WriteNow("limited", 1);
            _world.For(TimeSpan.FromMilliseconds(i == 1 ? 500 : 5));
            Assert.Equal(30_000 + i, Lines(id).Count());
        }
    }

    [Fact]
    public void Follow_EndlessLineThatBeganEarlier_IsPaced()
    {
        string id = FollowLimitedTask(1)[0];
        var fragment = new TaskLogLine(DateTimeOffset.UnixEpoch, LogStream.Stdout, new byte[16 * 1024]) { IsPartial = true };

        _world.Executor.World["limited"].Lines.AddRange(Enumerable.Repeat(fragment, 2000));
        WriteNow("limited", 1);
        _world.For(TimeSpan.FromSeconds(1));

        Assert.InRange(_manager.Published[id].Sum(static message => message.Messages.Count), 300, 600);
    }

    [Fact]
    public void SessionLost_WhileFollowing_NextSessionSubscribesAgain()
    {
        Subscribe("s", follow: true);
        Write("t1", "before");
        _world.Until(() => Lines("s").Contains("before"), "a line");
        _manager.Crash();
        _manager.IsUp = true;
        _world.Until(() => _manager.Sessions.Count == 2 && _manager.Session.Subscriptions is not null, "a new session");
        Subscribe("s", follow: true);
        Write("t1", "after");
        _world.Until(() => Lines("s").Contains("after"), "a line after the new subscription");
    }

    [Fact]
    public void Subscription_ExecutorIsNotReadyAfterARestart_GivesTheLinesLater()
    {
        var ready = new TaskCompletionSource();
        _world.Executor.ReconciliationReady = ready.Task;
        _world.Crash();
        _world.OtherStore = new InMemoryTaskStateStore();
        _manager.Assign(Samples.Put(Samples.Task("t1").WithStatus(new ClusterTaskStatus { State = TaskState.Running })));
        _world.Start();
        _world.Until(() => _manager.Sessions.Count == 2 && _manager.Session.Subscriptions is not null, "a new session");
        Subscribe("s", follow: true);
        _world.For(TimeSpan.FromSeconds(1));

        ready.SetResult();
        Write("t1", "hello");

        _world.Until(() => Lines("s").Contains("hello"), "the line");
    }

    private bool Running(string taskId) => _manager.Session.Last(taskId)?.State == TaskState.Running;

    private IEnumerable<string> Lines(string id) =>
        _manager.Published.TryGetValue(id, out var messages)
            ? messages.SelectMany(static message => message.Messages).Select(static line => line.Data.ToStringUtf8().TrimEnd('\n'))
            : [];

    private void Subscribe(string id, bool follow, long tail = 0) =>
        _manager.Session.Subscriptions!.Send(
            new SubscriptionMessage
            {
                Id = id,
                Selector = new LogSelector { ServiceIds = { "service-1" } },
                Options = new LogSubscriptionOptions { Follow = follow, Tail = tail },
            }
        );

    private string[] FollowLimitedTask(int followers)
    {
        ClusterTask task = Samples.Task("limited");
        task.Spec.Resources = new ResourceRequirements { Limits = new Resources { NanoCpus = 50_000_000 } };
        _manager.Session.Assignments[0].Send(Samples.Incremental("1", "2", Samples.Put(task)));
        _world.Until(() => Running(task.Id), "the limited task");
        string[] ids = [.. Enumerable.Range(0, followers).Select(static i => $"s{i}")];
        Array.ForEach(ids, id => Subscribe(id, follow: true));
        _world.For(TimeSpan.FromSeconds(1));
        return ids;
    }

    private void WriteNow(string taskId, int count) => Write(taskId, [.. Enumerable.Repeat("y", count)], _world.Loop.Now);

    private void Write(string taskId, params string[] lines) => Write(taskId, lines, Samples.Start);

    private void Write(string taskId, string[] lines, DateTimeOffset time)
    {
        foreach (string line in lines)
        {
            _world.Executor.World[taskId].Write(new TaskLogLine(time, LogStream.Stdout, Encoding.UTF8.GetBytes(line)));
        }
    }
}
