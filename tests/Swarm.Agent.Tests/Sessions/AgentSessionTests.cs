// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Tests an agent's session with a manager.</summary>
public sealed class AgentSessionTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly AgentWorld _world;

    public AgentSessionTests() => _world = new AgentWorld(7, _manager);

    [Fact]
    public void StartAsync_ManagerThere_JoinsInTheOrderOfTheProtocol()
    {
        _world.Options.EngineLabels["zone"] = "east";
        _world.Options.TlsInfo = static () => new NodeTLSInfo { TrustRoot = ByteString.CopyFromUtf8("root") };
        _world.Executors = [_world.Executor, new FakeExecutor("other")];
        _world.Start();
        _world.Until(() => _manager.Calls.Count >= 5, "the calls of a session");

        Assert.Equal(["Session", "Follow", "Heartbeat", "ListenSubscriptions", "Assignments"], _manager.Calls.Take(5));
        NodeDescription description = _manager.Session.Request.Description;
        Assert.Equal(("host-1", "linux", "east"), (description.Hostname, description.Platform.Os, description.Engine.Labels["zone"]));
        Assert.Equal("root", description.TlsInfo.TrustRoot.ToStringUtf8());
        Assert.Equal(["Runtime/fake", "Runtime/other"], description.Engine.Plugins.Select(static plugin => $"{plugin.Type}/{plugin.Name}"));
        Assert.Contains("configure node-1", _world.Executor.Calls);
        Assert.Contains("opened a:1-s1 a:1", _world.Observer.Events);
        _world.For(TimeSpan.FromSeconds(31));
        Assert.InRange(_manager.Session.Heartbeats, 6, 8);
        Assert.Single(_manager.Sessions);
    }

    [Fact]
    public void SessionLost_OtherManagerReachable_OpensNewSessionAndReportsAllAgain()
    {
        var other = new FakeManager("b:1");
        var world = new AgentWorld(3, _manager, other);
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        other.Assigned = _manager.Assigned;
        world.Start();
        world.Until(() => Last(_manager) == TaskState.Running || Last(other) == TaskState.Running, "the task to run");
        (FakeManager first, FakeManager second) = Last(_manager) == TaskState.Running ? (_manager, other) : (other, _manager);

        first.Crash();
        world.Until(() => Last(second) == TaskState.Running, "the other manager to receive the status");

        Assert.Equal(1, world.Executor.World["t1"].Starts);
        Assert.Equal(1, world.Connector.Open);
        Assert.Contains("lost Unavailable", world.Observer.Events);
        static TaskState? Last(FakeManager manager) => manager.Sessions.LastOrDefault()?.Last("t1")?.State;
    }

    [Fact]
    public void SilentManager_IsDialedAgainForTheFirstMessage_ButNotForAHeartbeat()
    {
        _manager.RespondsToSessions = false;
        _world.Start();
        _world.Until(() => _world.Observer.Events.Contains("lost DeadlineExceeded"), "the attempt to fail");
        _manager.RespondsToSessions = true;
        _manager.AcknowledgesHeartbeats = false;
        _world.Until(() => _world.Observer.Events.Count(static e => e == "lost DeadlineExceeded") >= 4, "a heartbeat to stay unanswered");
        Assert.Equal((2, 1, 1), (_manager.Sessions.Count, _manager.Session.Heartbeats, _world.Connector.Open));
    }

    [Fact]
    public void Session_ManagerWithoutLogBroker_StaysOpen()
    {
        _manager.HasLogBroker = false;
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        Assert.Single(_manager.Sessions);
    }

    [Fact]
    public void Session_ChangesOfNodeManagersKeysAndRoot_ReachObserverAndExecutors()
    {
        _world.Start();
        _world.Until(() => _manager.Sessions.Count == 1, "a session");
        _manager.Session.Messages.Send(
            new SessionMessage
            {
                Node = new Node { Id = "node-1", Role = NodeRole.Manager },
                Managers = { Samples.Peers("a:1", "c:1") },
                RootCA = ByteString.CopyFromUtf8("pem"),
                NetworkBootstrapKeys = { new EncryptionKey() },
            }
        );
        _world.Until(() => _world.Executor.Calls.Contains("keys 1"), "the keys to reach the executor");
        string[] expected = ["node Manager", "managers a:1,c:1", "root pem", "keys 1"];
        Assert.Superset(expected.ToHashSet(), _world.Observer.Events.ToHashSet());
    }

    [Fact]
    public void Session_DescriptionChanges_ReopensWithTheSameIdAndTasksGoOn()
    {
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Executor.Description.Resources.MemoryBytes *= 2;
        _world.Until(() => _manager.Sessions.Count == 2, "the session to be opened again");
        Assert.Equal(_manager.Sessions[0].Id, _manager.Session.Request.SessionId);
        Assert.DoesNotContain(_world.Observer.Events, static text => text.StartsWith("lost", StringComparison.Ordinal));
        _world.For(TimeSpan.FromSeconds(10));
        Assert.Single(_manager.Calls, static call => call == "Assignments");
    }

    [Fact]
    public void ReopenSession_CertificateRenewed_MovesToANewConnection()
    {
        _world.Start();
        _world.Until(() => _manager.Calls.Contains("Assignments"), "a session");
        _world.Agent.ReopenSession();
        _world.Until(() => _manager.Sessions.Count == 2, "the session to be opened again");
        Assert.Equal(_manager.Sessions[0].Id, _manager.Session.Request.SessionId);
        _world.For(TimeSpan.FromSeconds(1));
        Assert.Equal(1, _world.Connector.Open);
    }
}
