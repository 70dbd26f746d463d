// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Kind = Swarm.Api.Ext.BroadcastBatch.Types.Kind;

namespace Swarm.Hosting.Tests;

/// <summary>Tests a receiver that loses a sender's relays. It starts out connected to relays a and b.</summary>
public sealed class ReceiverMachineTests
{
    private readonly List<string> _gaps = [];
    private readonly ReceiverMachine _receiver;
    private TimeSpan _now = TimeSpan.FromMinutes(1);

    public ReceiverMachineTests()
    {
        _receiver = new ReceiverMachine(static _ => { }, _gaps.Add);
        _receiver.OnRelayOpened("a", isResumed: false, _now);
        _receiver.OnRelayOpened("b", isResumed: false, _now);
    }

    [Fact]
    public void SenderDiesWithItsOnlyRelay_IsOneGap_AlsoIfItsFormerRelayWasSlow()
    {
        Hear("b", Kind.Status, epoch: 0);
        Hear("a", Kind.Status, epoch: 1);
        Hear("b", Kind.Messages, epoch: 0);
        Hear("b", Kind.Lost, epoch: 0);
        Assert.Equal(0, CountGapsAfter(60));

        _receiver.OnRelayClosed("a", _now);

        Assert.Equal((0, 1, 1), (CountGapsAfter(3), CountGapsAfter(1), CountGapsAfter(60)));
    }

    [Fact]
    public void OnlyRelayOfASender_ReturnsAndIsLostAgain_IsAGapEachTime()
    {
        Hear("a", Kind.Messages, epoch: 0);
        _receiver.OnRelayClosed("a", _now);
        Assert.Equal(1, CountGapsAfter(10));

        _receiver.OnRelayOpened("a", isResumed: true, _now);
        _receiver.OnRelayClosed("a", _now);

        Assert.Equal(2, CountGapsAfter(10));
    }

    [Fact]
    public void OnlyRelayOfASender_ReturnsSoon_IsNoGap()
    {
        Hear("a", Kind.Status, epoch: 0);
        _receiver.OnRelayClosed("a", _now);
        CountGapsAfter(3);

        _receiver.OnRelayOpened("a", isResumed: true, _now);

        Assert.Equal(0, CountGapsAfter(60));
    }

    [Theory]
    [InlineData("b", Kind.Status, 0, 0)]
    [InlineData("a", Kind.Status, BroadcastLimits.LastEpoch, 0)]
    [InlineData("a", Kind.Lost, 0, 1)]
    public void RelayEnds_SenderHasAnotherOneOrIsGone_IsNoFurtherGap(string relay, Kind kind, long epoch, int gaps)
    {
        Hear("a", Kind.Status, epoch: 0);
        Hear(relay, kind, epoch);
        Assert.Equal(gaps, CountGapsAfter(10));

        _receiver.OnRelayClosed("a", _now);

        Assert.Equal(gaps, CountGapsAfter(60));
    }

    private void Hear(string relay, Kind kind, long epoch) =>
        _receiver.Receive(
            new BroadcastBatch
            {
                Sender = "sender",
                Kind = kind,
                Epoch = epoch,
            },
            relay,
            _now
        );

    private int CountGapsAfter(int seconds)
    {
        for (int i = 0; i < seconds; i++)
        {
            _now += TimeSpan.FromSeconds(1);
            _receiver.Tick(_now);
        }

        return _gaps.Count;
    }
}
