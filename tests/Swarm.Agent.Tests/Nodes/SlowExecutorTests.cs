// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Tests a node whose executor is slow to describe itself, for example because the machine is busy.</summary>
public sealed class SlowExecutorTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly AgentWorld _world;
    private readonly TaskCompletionSource _ready = new();

    public SlowExecutorTests()
    {
        _world = new AgentWorld(12, _manager);
        _world.Executor.Description.Platform = new Platform { Os = "slow" };
        _manager.Greeting.Node.Description = new NodeDescription
        {
            Platform = new Platform { Os = "last" },
            Resources = new Resources { NanoCpus = 7, MemoryBytes = 8 },
        };
        _world.Executor.DescriptionReady = _ready.Task;
    }

    [Fact]
    public void Describe_RespondsLate_TheLastDescriptionHoldsUntilThen()
    {
        _world.Start();
        _world.Until(() => _manager.Sessions.Count == 1, "a session");
        Assert.Null(_manager.Session.Request.Description);
        _world.Until(() => _manager.Sessions.Count == 2, "the description with the parts that the managers know");
        NodeDescription description = _manager.Session.Request.Description!;
        Assert.Equal(("last", 7, 8), (description.Platform.Os, description.Resources.NanoCpus, description.Resources.MemoryBytes));
        Assert.Contains(description.Engine.Plugins, static p => p is { Type: "Runtime", Name: "fake" });

        _ready.SetResult();
        _world.Until(() => _manager.Sessions.Count == 3, "the next description");
        Assert.Equal("slow", _manager.Session.Request.Description!.Platform.Os);
        Assert.Equal("", _manager.Session.Request.Description.GetProblem());
        Assert.Single(_world.Executor.Calls, static call => call.StartsWith("describe", StringComparison.Ordinal));
    }

    [Fact]
    public void Describe_NeverResponds_SessionStaysOpenAndTheObserverGetsTheProblem()
    {
        var log = new RecordedLog();
        _world.Logger = log;
        _world.Start();
        _world.Until(() => _world.Observer.Events.Contains("problem fake: no response within 15 s"), "the problem");
        Assert.Equal(2, _manager.Sessions.Count);
        Assert.Single(_manager.Sessions.Select(static s => s.Id).Distinct());
        Assert.Contains("Executor fake could not describe the node: no response within 15 s", log.Lines);
    }
}
