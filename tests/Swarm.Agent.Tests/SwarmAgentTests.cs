// SPDX-License-Identifier: Apache-2.0
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Tests the errors for misuse of <see cref="SwarmAgent"/>.</summary>
public sealed class SwarmAgentTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly AgentWorld _world;

    public SwarmAgentTests() => _world = new AgentWorld(7, _manager);

    [Fact]
    public async Task StartAsync_Twice_IsRejected()
    {
        _world.Start();
        Task again = _world.Agent.StartAsync(CancellationToken.None);
        _world.Until(() => again.IsCompleted, "the refusal");
        await Assert.ThrowsAsync<InvalidOperationException>(() => again);
    }

    [Fact]
    public void Constructor_TwoExecutorsOfOneName_IsRejected()
    {
        _world.Executors = [new FakeExecutor("x"), new FakeExecutor("x")];
        Assert.Contains("'x'", Assert.Throws<ArgumentException>(() => _world.Start()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void ReportReadyManager_EmptyAddress_IsRejected()
    {
        _world.Start();
        Assert.Throws<ArgumentException>(() => _world.Agent.ReportReadyManager(""));
    }

    [Fact]
    public void Options_WrongValue_IsNamed()
    {
        var empty = new SwarmAgentOptions();
        Assert.Contains("NodeId", Assert.Throws<ArgumentException>(empty.Validate).Message, StringComparison.Ordinal);
        SwarmAgentOptions options = Samples.Options(static o => o.MaxBackoff = TimeSpan.Zero);
        Assert.Contains(nameof(options.MaxBackoff), Assert.Throws<ArgumentException>(options.Validate).Message, StringComparison.Ordinal);
    }
}
