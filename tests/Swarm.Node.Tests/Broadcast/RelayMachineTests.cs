// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Swarm.Manager;

namespace Swarm.Hosting.Tests;

/// <summary>Tests that detours cost nothing until they are needed, and stay bounded.</summary>
public sealed class RelayMachineTests
{
    private readonly RelayMachine _relay = new("a");
    private TimeSpan _now;
    private int _callers;

    [Fact]
    public void ManagerJoinsAndStops_NobodyForwards()
    {
        RelayCaller early = Open("a", "b");
        RelayCaller late = Open("a");
        RunFor(seconds: 2);
        Assert.False(early.IsForwarder);
        Report(late, "a", "b");
        RunFor(seconds: 5);

        Report(early, "a");
        _relay.Tick(_now);
        Assert.False(late.IsForwarder);
        Report(late, "a");
        RunFor(seconds: 5);

        Assert.False(early.IsForwarder || late.IsForwarder);
    }

    [Fact]
    public void Detour_HasOneForwarder_ReachesOnlyTheCutOffHost_AndStopsWhenItLeaves()
    {
        RelayCaller first = Open("a", "b");
        RelayCaller second = Open("a", "b");
        RelayCaller cutOff = Open("a");
        RunFor(seconds: 4);

        _relay.Receive(first, new RelayRequest { Forwarded = { new BroadcastBatch { Sender = "remote" } } }, _now);

        Assert.Equal((true, false), (first.IsForwarder, second.IsForwarder));
        Assert.Single(_relay.Read(cutOff, _now)!.Forwarded);
        Assert.Empty(_relay.Read(second, _now)!.Forwarded);
        _relay.Close(cutOff, _now);
        RunFor(seconds: 1);
        Assert.False(first.IsForwarder);
    }

    // redis#9688
    [Fact]
    public void CallersInventRelays_ForwardersAndStateAreBounded()
    {
        List<RelayCaller> callers = [.. Enumerable.Range(0, 100).Select(i => Open("a", $"fake{i}"))];

        RunFor(seconds: 4);

        Assert.Equal(4, callers.Count(static caller => caller.IsForwarder));
        Assert.All(callers, static caller => Assert.InRange(caller.DetourDue.Count, 1, BroadcastLimits.MaxRelays));
    }

    [Theory]
    [InlineData(1000, false)]
    [InlineData(1001, true)]
    public void TooManySendersToSummarize_IsAlwaysAGap(int senders, bool isGap)
    {
        RelayCaller reader = Open("a");
        for (int i = 0; i < senders; i++)
        {
            _relay.Receive(Open("a"), new RelayRequest { Batches = { new BroadcastBatch() } }, _now);
        }

        RunFor(seconds: 16);

        Assert.Equal(isGap, _relay.Read(reader, _now)!.HasDropped);
    }

    private RelayCaller Open(params string[] relays)
    {
        RelayCaller caller = _relay.Open(new RelayRequest { Sender = $"host{_callers++}" }, _now);
        Report(caller, relays);
        return caller;
    }

    private void Report(RelayCaller caller, params string[] relays)
    {
        var request = new RelayRequest();
        request.Relays.AddRange(relays);
        _relay.Receive(caller, request, _now);
    }

    private void RunFor(int seconds)
    {
        for (int i = 0; i < 2 * seconds; i++)
        {
            _now += BroadcastLimits.Tick;
            _relay.Tick(_now);
        }
    }
}
