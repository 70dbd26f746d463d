// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Hosting.Tests.Claims;

namespace Swarm.Hosting.Tests;

/// <summary>Tests broadcast on three managers and two workers, in simulated time.</summary>
public sealed class BroadcastTests(ITestOutputHelper output) : IDisposable
{
    private const string Gap = "gap";

    private readonly ClaimWorld _world = new() { Application = static node => node.AddBroadcast().AddJob<Mail, MailHandler>() };
    private readonly Dictionary<int, List<string>> _received = [];

    public void Dispose() => _world.Dispose();

    [Fact]
    public void EachHost_GetsEachMessageOfItsTopicOnce_InTheOrderOfItsSender_WithoutALogEntry()
    {
        Start();
        ulong index = _world.State.Index;
        for (int i = 0; i < 100; i++)
        {
            Publish(i % 5, $"{i % 5}:{i:00}");
            GetTopic<string>(0, "other").Publish("other");
            _world.RunFor(0.001);
        }

        _world.RunFor(20);

        string[] expected = [.. Enumerable.Range(0, 100).Select(static i => $"{i % 5}:{i:00}").Order()];
        Assert.All(_received.Values, received => Assert.Equal(expected, received.OrderBy(static text => text[0])));
        Assert.Equal(index, _world.State.Index);
    }

    [Fact]
    public void NewHost_GetsNoEarlierMessage_AndNoNotice()
    {
        Start(hosts: 3);
        Publish(0, "old");
        _world.RunFor(0.5);

        Subscribe(_world.Machines.IndexOf(_world.AddHost()));
        Publish(0, "new");
        Publish(3, "first");
        _world.RunFor(20);

        Assert.Equal(["first", "new"], _received[3].Order());
        Assert.Equal(["old", "new", "first"], _received[0]);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void NewHost_PublishesAndCrashesAsSoonAsItHasStarted_TheOthersGetANotice(int others)
    {
        Start(others);

        SimulatedMachine host = _world.AddHost();
        Publish(others, "lost");
        _world.Kill(host, silently: true);
        _world.RunFor(20);

        Assert.All(_received.Values, static received => Assert.Equal([Gap], received));
    }

    [Fact]
    public void WithoutAQuorum_TheHostsContinue()
    {
        Start();
        _world.Kill(_world.Machines[0]);
        _world.Kill(_world.Machines[1], silently: true);
        _world.RunFor(120);
        _received[4].Clear();

        Publish(3, "a");
        _world.RunFor(60);

        Assert.Equal(["a"], _received[4]);
    }

    // SignalR#3364, #3837
    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(0, false)]
    [InlineData(0, true)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    public void RelayDies_NoMessageOfTheWorkersIsLost_AndTheyFlowWithinFiveSeconds(int relay, bool silently)
    {
        Start();
        _world.Kill(_world.Machines[relay], silently);
        for (int i = 0; i < 9; i++)
        {
            Publish(3, $"{i}");
            _world.RunFor(0.5);
        }

        Assert.Equal("012345678", string.Concat(_received[4].Where(static text => text != Gap)));
        _world.RunFor(60);
        Assert.Single(_received[4], Gap);
    }

    // aspnetcore#38944
    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(0, 8)]
    [InlineData(0, 120)]
    [InlineData(3, 8)]
    [InlineData(3, 120)]
    public void PartitionHeals_WithinFiveSeconds_EachHostHasTheMessageOrALaterNotice(int isolated, int seconds)
    {
        Start();
        _world.Isolate(_world.Machines[isolated]);
        _world.RunFor(seconds / 2.0);
        Array.ForEach([.. _received.Values], static received => received.Clear());
        Publish(isolated, "inside");
        Publish(4, "outside");
        _world.RunFor(seconds / 2.0);

        _world.StopFaults();
        _world.RunFor(5);

        Assert.Contains(seconds == 8 ? "outside" : Gap, _received[isolated]);
        Assert.Contains(seconds == 8 ? "inside" : Gap, _received[4]);
    }

    [Fact]
    public void EachHostRestarts_TheOthersGetItsLastMessage_AndNoNotice()
    {
        Start();
        for (int host = 0; host < 4; host++)
        {
            Publish(host, $"{host}");
            _world.Stop(_world.Machines[host]);
            _world.PowerOnAll();
            _world.RunFor(3);
        }

        _world.RunFor(20);
        Assert.Equal(["0", "1", "2", "3"], _received[4]);
    }

    [Fact]
    public void HostStops_AndThenItsOnlyRelay_TheOthersGetNoNotice()
    {
        Start();
        _world.Network.Cut(_world.Machines[1].Name, _world.Machines[3].Name);
        _world.Network.Cut(_world.Machines[2].Name, _world.Machines[3].Name);
        _world.RunFor(30);
        Publish(3, "a");
        _world.RunFor(5);
        Assert.Equal("a", _received[4][^1]);
        _received[4].Clear();

        _world.Stop(_world.Machines[3]);
        _world.Stop(_world.Machines[0]);
        _world.RunFor(30);

        Assert.Empty(_received[4]);
    }

    [Fact]
    public void BadMessages_GetOneClearError()
    {
        Start(hosts: 1);
        IBroadcastTopic<string> topic = GetTopic<string>(0);

        Assert.Contains(
            "exceeds the 1 MiB limit",
            Assert.Throws<ArgumentException>(() => topic.Publish(new string('x', 1 << 20))).Message,
            StringComparison.Ordinal
        );
        Assert.Throws<ArgumentNullException>(() => topic.Publish(null!));
        Assert.Throws<ArgumentException>(() => topic.Publish("a\uD83D"));
        Assert.Throws<ArgumentException>(() => GetTopic<string>(0, ""));
        _world.Await(_world.BeginStop(_world.Machines[0]));
        Assert.Throws<InvalidOperationException>(() => topic.Publish("late"));
    }

    [Fact]
    public void MessageOfAnotherVersion_IsAGap()
    {
        Start(hosts: 2);

        GetTopic<Mail>(0).Publish(new Mail("new type"));
        Publish(0, "a");
        _world.RunFor(1);

        Assert.Equal([Gap, "a"], _received[1]);
        Assert.NotEqual(0, _world.Logged("failed to deserialize a message on topic 'news' as String"));
    }

    [Fact]
    public void MessageWithARenamedMember_IsAGap_ButOneWithAnAddedMemberArrives()
    {
        Start(hosts: 1);
        List<string> received = [];
        Task Note(string text)
        {
            received.Add(text);
            return Task.CompletedTask;
        }

        using IDisposable subscription = GetTopic<Flag>(0, "flags").Subscribe((flag, _) => Note(flag.Name), _ => Note(Gap));
        GetTopic<FlagWithValue>(0, "flags").Publish(new FlagWithValue("added", true));
        GetTopic<RenamedFlag>(0, "flags").Publish(new RenamedFlag("renamed"));
        _world.RunFor(1);

        Assert.Equal(["added", Gap], received);
    }

    [Fact]
    public void SubscriberThrows_ItGetsTheNextMessage_UntilItIsDisposed()
    {
        int calls = 0;
        Start(hosts: 1);
        IDisposable subscription = GetTopic<string>(0)
            .Subscribe((_, _) => throw new IOException($"{calls++}"), static _ => Task.CompletedTask);
        Publish(0, "a");
        Publish(0, "b");
        _world.RunFor(1);

        subscription.Dispose();
        Publish(0, "c");
        _world.RunFor(1);

        Assert.Equal((2, 3), (calls, _received[0].Count));
        Assert.NotEqual(0, _world.Logged("a subscriber to topic 'news' threw an exception"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void RunningSubscriber_IsDisposedOrItsHostStops_IsCanceledWithoutAnError(bool stopsHost)
    {
        Start(hosts: 1);
        Task waiting = Task.CompletedTask;
        TimeProvider time = _world.Machines[0].Host.Time;
        IDisposable subscription = GetTopic<string>(0)
            .Subscribe((_, token) => waiting = Task.Delay(Timeout.InfiniteTimeSpan, time, token), static _ => Task.CompletedTask);
        Publish(0, "a");
        _world.RunFor(1);
        Assert.False(waiting.IsCompleted);

        if (stopsHost)
        {
            _world.Stop(_world.Machines[0]);
        }
        else
        {
            subscription.Dispose();
        }

        _world.RunFor(1);
        Assert.True(waiting.IsCanceled);
        Assert.Equal(0, _world.Logged("a subscriber to topic 'news' threw an exception"));
    }

    // SignalR#3549
    [Fact]
    public void SubscriberBlocks_OnlyItLosesMessages_AndTheHealthCheckSaysSo()
    {
        var blocked = new TaskCompletionSource();
        List<string> slow = [];
        Start(hosts: 3);
        GetTopic<string>(1).Subscribe((text, _) => AddAsync(text[..2]), _ => AddAsync(Gap));
        for (int i = 10; i < 30; i++)
        {
            Publish(0, $"{i}{new string('x', 500_000)}");
            _world.RunFor(2);
        }

        Assert.Contains("a subscriber to topic 'news' has not returned", _world.Machines[1].Health.Description, StringComparison.Ordinal);
        blocked.SetResult();
        _world.RunFor(1);

        Assert.Equal(["10", Gap, "28", "29"], slow);
        Assert.Equal((20, HealthStatus.Healthy), (_received[1].Count, _world.Machines[1].Health.Status));

        Task AddAsync(string text)
        {
            slow.Add(text);
            return blocked.Task;
        }
    }

    [Fact]
    public void Flood_LosesItsOldestMessages_WithANotice_AndDelaysNoJob()
    {
        Start();
        for (int i = 0; i < 200; i++)
        {
            Publish(3, $"{i:000}{new string('x', 200_000)}");
        }

        _world.Enqueue("a", host: 3);
        _world.RunFor(10);

        Assert.All(_received.Values, static received => Assert.Equal((Gap, "199"), (received[0], received[^1][..3])));
        Assert.InRange(_received[4].Count, 2, (BroadcastLimits.BufferBytes / 200_000) + 1);
        Assert.Equal((1, 0), (_world.Mails.Count, _world.Machines.Sum(static machine => machine.LostLeases)));
    }

    [Fact]
    public void LoopThatAwaitsEachMessage_LosesNone_AlsoBesideADeadHost()
    {
        Start();
        _world.Kill(_world.Machines[4]);

        _world.Call(3, async _ =>
        {
            for (int i = 0; i < 200; i++)
            {
                await GetTopic<string>(3).PublishAsync($"{i:000}{new string('x', 200_000)}");
            }
        });
        _world.RunFor(10);

        Assert.All(_received.Values.Take(4), static received => Assert.Equal(200, received.Count(static text => text != Gap)));
    }

    [Fact]
    public async Task WithoutANode_TheStartFails_AndSaysWhy()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        SwarmBuilderExtensions.AddBroadcastServices(builder.Services);
        using Microsoft.Extensions.Hosting.IHost host = builder.Build();

        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync(TestContext.Current.CancellationToken));

        Assert.Contains("Call AddSwarmNode", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void RemovedNode_NeitherSendsNorReceives()
    {
        Start();
        string id = _world.Machines[4].Node.NodeId;
        _world.Call(0, c => c.Node.Client.Nodes.RemoveAsync(id, force: true));
        _world.RunFor(0.1);

        Publish(4, "from the removed");
        Publish(0, "secret");
        _world.RunFor(30);

        Assert.Equal(["secret", Gap], _received[3]);
        Assert.DoesNotContain("secret", _received[4]);
    }

    [Fact]
    public void WorkerWithoutRights_IsToldHowToGetThem()
    {
        _world.Start(hosts: 4).RunFor(15);

        Assert.Equal(1, _world.Logged("haven't discovered this one"));
        Assert.Contains("broadcasts are not reaching any other host", _world.Machines[3].Health.Description, StringComparison.Ordinal);
        Assert.Contains("--worker-clients full", _world.Machines[3].Health.Description, StringComparison.Ordinal);
        _world.TrustWorkers().RunFor(5);
        Assert.Equal(HealthStatus.Healthy, _world.Machines[3].Health.Status);
    }

    [Fact]
    public void NewWorker_GetsItsRightsJustAfterItsFirstCall_IsHeardWithinASecond()
    {
        _world.Start(hosts: 3).RunFor(10);
        Subscribe(0);
        Publish(_world.Machines.IndexOf(_world.AddHost(waits: false)), "a");
        _world.RunFor(1.2);
        Assert.Empty(_received[0]);

        _world.TrustWorkers().RunFor(1);

        Assert.Equal(["a"], _received[0]);
    }

    [Fact]
    public void OneBroadcast_AmongThirtyHosts_NeedsOneMessageForEach()
    {
        const int Broadcasts = 100;
        Start(hosts: 30);
        long idle = CountMessages(static () => { });

        double each = (double)(CountMessages(() => Publish(29, "a")) - idle) / Broadcasts;

        output.WriteLine($"{each:0.0} messages on the network for each broadcast, with the credits of flow control");
        Assert.All(_received.Values, static received => Assert.Equal(Broadcasts, received.Count));
        Assert.InRange(each, 27, 62);

        long CountMessages(Action step)
        {
            long before = _world.Network.Sent;
            for (int i = 0; i < Broadcasts; i++)
            {
                step();
                _world.RunFor(0.05);
            }

            return _world.Network.Sent - before;
        }
    }

    private ClaimWorld Start(int hosts = 5)
    {
        _world.Start(hosts: 1).TrustWorkers().Start(hosts).RunFor(10);
        Enumerable.Range(0, hosts).ToList().ForEach(Subscribe);
        return _world;
    }

    private IBroadcastTopic<T> GetTopic<T>(int host, string name = "news") =>
        _world.Machines[host].Program.Services.GetRequiredService<IClusterBroadcast>().GetTopic<T>(name);

    private void Publish(int host, string text) => GetTopic<string>(host).Publish(text);

    private void Subscribe(int host)
    {
        _received[host] = [];
        GetTopic<string>(host).Subscribe((text, _) => AddAsync(text), _ => AddAsync(Gap));

        Task AddAsync(string text)
        {
            _received[host].Add(text);
            return Task.CompletedTask;
        }
    }

    private sealed record Flag(string Name = "");

    private sealed record FlagWithValue(string Name, bool IsOn);

    private sealed record RenamedFlag(string Key);
}
