// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager.Tests.Dispatching;

/// <summary>Tests the node statistics that a manager publishes.</summary>
public sealed class DispatcherStatisticsTests
{
    private readonly DispatcherHarness _h = new();

    [Fact]
    public void LostNodes_CountsMissingHeartbeats_ButNoAnnouncedShutdown()
    {
        _h.State.Put(TestObjects.Node("lost"));
        _h.State.Put(TestObjects.Node("stopped"));
        _h.Lead();
        _h.OpenSession("lost");
        string session = _h.Register("stopped");
        Assert.Equal((2, 0), (_h.Machine.ConnectedNodes, _h.Machine.LostNodes));

        _h.Machine.OnNodeShutdown(1, "stopped", session, _h.Now);
        _h.ExecuteOutputs();
        _h.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal((0, 1), (_h.Machine.ConnectedNodes, _h.Machine.LostNodes));
    }

    [Fact]
    public void ConnectedNodes_OfAManagerThatNoLongerLeads_IsZero()
    {
        _h.State.Put(TestObjects.Node("n1"));
        _h.Lead();
        _h.OpenSession("n1");

        _h.Machine.StopLeading();

        Assert.Equal(0, _h.Machine.ConnectedNodes);
    }
}
