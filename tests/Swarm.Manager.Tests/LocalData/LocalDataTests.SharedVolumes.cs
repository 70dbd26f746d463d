// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Manager.Tests.Orchestration.Support.TestSpecs;
using Availability = Swarm.Api.NodeSpec.Types.Availability;

namespace Swarm.Manager.Tests.LocalData;

// A second service uses the database's volume: either a reader, or the same database under a new name.
public sealed partial class LocalDataTests
{
    [Theory]
    [InlineData(1, null, "n1")]
    [InlineData(3, null, "n1")]
    [InlineData(1, "false", "n2")]
    public void Reader_RunsWithTheWriter_UnlessItsLabelSaysOtherwise(int replicas, string? stay, string node)
    {
        Start();
        ServiceSpec spec = Reader(replicas);
        string id = _world.CreateService(
            stay is null ? spec : ServiceBuilder.From(spec).Label(LocalVolumes.StayLabel.Name, stay).Constraint("node.id==n2")
        );
        _world.Advance(20);

        Assert.Equal(Enumerable.Repeat(node, replicas), _world.Running(id).Select(static task => task.NodeId));
    }

    [Fact]
    public void Reader_StartsBeforeItsWriter_MovesToIt_AndFollowsItsCopy()
    {
        AddNode("n2", "e2", "");
        string id = _world.CreateService(Reader(1));
        _world.RunAgents();
        AddNode("n1", "e1", "");
        _world.CreateService(Database());
        AssertRunsOn("n1");
        _world.Advance(20);
        Assert.Equal("n1", Assert.Single(_world.Running(id)).NodeId);

        _world.Drain("n1");
        _world.Advance(20);
        MessageAssert.Mentions(_world.MustRunIn(id, 1).Status.Err, "n1", "volume rows", "drained");
        Report("n2", "e2", "rows");
        _world.Do(static tx => DataLocationService.Forget(tx, new() { ServiceId = Db, Copies = { ["rows"] = "n2" } }));
        AssertRunsOn("n2");

        Assert.Equal("n2", Assert.Single(_world.Running(id)).NodeId);
    }

    [Fact]
    public void Service_IsRenamed_StartsAfterTheOldTaskHasStopped()
    {
        Start();
        _world.Stops = static _ => false;
        _world.RemoveService(Db);
        string id = _world.CreateService(Replicated("renamed", 1, static s => s.MountVolume("rows")));
        _world.Advance(300);
        Assert.Empty(_world.Running(id));

        _world.Stops = static _ => true;
        _world.Advance(20);

        Assert.Equal("n1", Assert.Single(_world.Running(id)).NodeId);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Service_IsRenamedWhileItsNodeIsDown_Waits(bool removesOld)
    {
        Start();
        _world.TakeDown("n1");
        if (removesOld)
        {
            _world.RemoveService(Db);
        }

        string id = _world.CreateService(Replicated("renamed", 1, static s => s.MountVolume("rows")));
        _world.Advance(20);

        MessageAssert.Mentions(_world.MustRunIn(id, 1).Status.Err, "n1", "volume rows", "DOWN");
    }

    [Fact]
    public void Service_GetsItsFirstNameAgain_FindsTheNewestData()
    {
        Start();
        _world.RemoveService(Db);
        string id = _world.CreateService(Replicated("renamed", 1, static s => s.MountVolume("rows")));
        _world.Drain("n1");
        _world.Advance(20);
        _world.Do(tx => DataLocationService.Forget(tx, new() { ServiceId = id }));
        _world.Advance(20);
        _world.SetAvailability("n1", Availability.Active);

        _world.RemoveService(id);
        _world.CreateService(Database());

        AssertRunsOn("n2");
    }

    private static ServiceSpec Reader(int replicas) =>
        Replicated("backup", (ulong)replicas, static s => s.MountVolume("rows").Readonly = true);
}
