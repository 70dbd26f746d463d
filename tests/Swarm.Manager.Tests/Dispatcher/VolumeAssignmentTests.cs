// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using State = Swarm.Api.VolumePublishStatus.Types.State;

namespace Swarm.Manager.Tests.Dispatching;

/// <summary>Tests which cluster volumes the dispatcher sends to a node.</summary>
public sealed class VolumeAssignmentTests
{
    private readonly DispatcherHarness _h = new();
    private Volume _volume = TestObjects.Volume("v1");
    private VolumeAssignment? _lastVolume;

    public VolumeAssignmentTests()
    {
        _volume.Spec.Secrets.Add(new VolumeSecret { Key = "password", Secret = "s1" });
        _h.State.Put(TestObjects.Node("n1"));
        _h.State.Put(TestObjects.Secret("s1"));
        _h.State.Put(TestObjects.Task("t1", "n1"));
    }

    [Fact]
    public void Volume_Attached_IsSentWithItsSecretFirst()
    {
        Open(State.PendingPublish);
        Assert.Equal(["Update t1"], TakeChanges());

        SetState(State.Published);

        Assert.Equal(["Update s1", "Update v1"], TakeChanges());
        Assert.Equal(
            ("plugin-v1", "nfs", "disk-7"),
            (_lastVolume!.VolumeId, _lastVolume.Driver.Name, _lastVolume.PublishContext["device"])
        );
    }

    [Fact]
    public void Volume_MustBeReleased_IsRemovedAndKeepsItsSecretUntilThen()
    {
        Open(State.Published);
        TakeChanges();

        SetState(State.PendingNodeUnpublish);
        Assert.Equal(["Remove v1"], TakeChanges());

        SetState(State.PendingUnpublish);
        Assert.Equal(["Remove s1"], TakeChanges());

        _h.State.Put(_volume.WithStatus("n1", null));
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));
        Assert.Empty(TakeChanges());
    }

    [Fact]
    public void Volume_MustBeReleased_NewSessionGetsAllDataForIt()
    {
        Open(State.PendingNodeUnpublish);

        Assert.Equal(["Update s1", "Remove v1", "Update t1"], TakeChanges());
        Assert.Equal("plugin-v1", _lastVolume!.VolumeId);
    }

    [Fact]
    public void Volume_RemovedByForce_IsRemovedFromTheNode()
    {
        Open(State.Published);
        TakeChanges();

        _h.State.Remove<Volume>("v1");
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(["Remove v1", "Remove s1"], TakeChanges());
    }

    [Fact]
    public void Volume_OfAnotherNode_IsNotSent()
    {
        _h.State.Put(_volume.WithStatus("n2", new VolumePublishStatus { NodeId = "n2", State = State.Published }));
        _h.Lead();

        _h.OpenAssignments("n1", _h.Register("n1"));

        Assert.Equal(["Update t1"], TakeChanges());
    }

    private void Open(State state)
    {
        Put(state);
        _h.Lead();
        _h.OpenAssignments("n1", _h.Register("n1"));
    }

    private void SetState(State state)
    {
        Put(state);
        _h.Commit();
        _h.Advance(TimeSpan.FromSeconds(1));
    }

    private void Put(State state) =>
        _volume = _h.State.Put(
            _volume.WithStatus(
                "n1",
                new VolumePublishStatus
                {
                    NodeId = "n1",
                    State = state,
                    PublishContext = { ["device"] = "disk-7" },
                }
            )
        );

    // Returns the action and ID of each change since the last call.
    private List<string> TakeChanges()
    {
        AssignmentChange[] changes = [.. _h.Assignments.SelectMany(static a => a.Message.Changes)];
        _h.Assignments.Clear();
        _lastVolume = changes.LastOrDefault(static c => c.Assignment.Volume is not null)?.Assignment.Volume ?? _lastVolume;
        return [.. changes.Select(static c => $"{c.Action} {c.Assignment.Task?.Id ?? c.Assignment.Secret?.Id ?? c.Assignment.Volume.Id}")];
    }
}
