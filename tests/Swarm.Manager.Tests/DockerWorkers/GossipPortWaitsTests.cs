// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Manager.Tests.Dispatching;

namespace Swarm.Manager.Tests.Introductions;

/// <summary>Tests when a Docker Engine receives the network keys.</summary>
public sealed class GossipPortWaitsTests
{
    private const string OfManager = "10.0.0.1";
    private static readonly TimeSpan Short = TimeSpan.FromSeconds(1.9);
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(0.1);
    private readonly DispatcherHarness _dispatcher = new();

    public GossipPortWaitsTests()
    {
        _dispatcher.State.Put(TestObjects.Cluster().WithNetworkBootstrapKeys([new EncryptionKey { Subsystem = "networking:gossip" }]));
        _dispatcher.State.Put(TestObjects.Node("n1"));
        _dispatcher.Lead();
        _dispatcher.Machine.SetManagers([
            new WeightedPeer
            {
                Peer = new Api.Peer { NodeId = "manager", Addr = OfManager + ":4242" },
                Weight = 1,
            },
        ]);
        _dispatcher.ExecuteOutputs();
    }

    /// <summary>An engine makes only one attempt to find its peers and open its port, so the managers must be ready first.</summary>
    [Theory]
    [InlineData(OfManager)]
    [InlineData("10.0.0.9")]
    public void NewEngine_GetsTheKeysAfterTheManagersHadTime(string address)
    {
        long stream = _dispatcher.OpenSession("n1", description: WorkerNodes.Engine, addr: address);

        _dispatcher.Advance(Short);
        Assert.False(HasKeys(stream));
        _dispatcher.Advance(Rest);
        Assert.True(HasKeys(stream));
    }

    [Fact]
    public void EngineOnTheMachineOfAManager_StatusNotStored_WaitsForIt()
    {
        _dispatcher.AutoCommit = false;
        long stream = _dispatcher.OpenSession("n1", description: WorkerNodes.Engine, addr: OfManager);
        _dispatcher.Advance(Short + Rest);
        Assert.False(HasKeys(stream));

        _dispatcher.CommitPost();
        _dispatcher.Advance(Short);
        Assert.False(HasKeys(stream));
        _dispatcher.Advance(Rest);
        Assert.True(HasKeys(stream));
    }

    [Fact]
    public void EngineOnTheMachineOfAManager_ConnectsAgain_GetsTheKeysImmediatelyIfThePortIsFree()
    {
        _dispatcher.OpenSession("n1", description: WorkerNodes.Engine, addr: OfManager);
        long early = _dispatcher.OpenSession("n1", description: WorkerNodes.Engine, addr: OfManager);
        Assert.False(HasKeys(early));
        _dispatcher.Advance(Short + Rest);
        Assert.True(HasKeys(early));

        Assert.True(HasKeys(_dispatcher.OpenSession("n1", description: WorkerNodes.Engine, addr: OfManager)));
    }

    [Theory]
    [InlineData("10.0.0.9")]
    [InlineData(OfManager)]
    public void OtherNodes_GetTheKeysImmediately(string address) =>
        Assert.True(HasKeys(_dispatcher.OpenSession("n1", description: WorkerNodes.Native, addr: address)));

    /// <summary>An engine never tells its peers about containers that it started before it had the keys.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Tasks_OfAnEngineWithoutKeys_FollowWithTheKeys(bool isEngine)
    {
        _dispatcher.State.Put(TestObjects.Task("t1", "n1"));
        _dispatcher.Commit();
        long session = _dispatcher.OpenSession("n1", description: isEngine ? WorkerNodes.Engine : WorkerNodes.Native, addr: OfManager);
        string id = _dispatcher.Sessions.Last(s => s.Stream == session).Message.SessionId;

        long stream = _dispatcher.OpenAssignments("n1", id);
        _dispatcher.Advance(Short);
        Assert.Equal(!isEngine, _dispatcher.Assignments.Any(a => a.Stream == stream));

        _dispatcher.Advance(Rest);
        AssignmentsMessage message = Assert.Single(_dispatcher.Assignments, a => a.Stream == stream).Message;
        Assert.Equal((AssignmentsMessage.Types.Type.Complete, 1), (message.Type, message.Changes.Count));
    }

    private bool HasKeys(long stream) => _dispatcher.Sessions.Last(s => s.Stream == stream).Message.NetworkBootstrapKeys.Count > 0;
}
