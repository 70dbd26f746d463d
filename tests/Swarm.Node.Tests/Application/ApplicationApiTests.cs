// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Agent;
using Swarm.Client;
using Swarm.Manager;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests;

public sealed class ApplicationApiTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public void InjectedTypes_CanBeReplacedInAUnitTest()
    {
        IEnumerable<Type> groups = typeof(SwarmClient).GetProperties().Select(static p => p.PropertyType).Where(static t => !t.IsAbstract);
        foreach (Type type in groups.Concat([typeof(SwarmClient), typeof(SwarmNode), typeof(InProcessTaskContext), typeof(TaskExec)]))
        {
            ConstructorInfo? constructor = type.GetConstructor(BindingFlags.Instance | BindingFlags.NonPublic, []);
            Assert.True(constructor is { IsFamily: true }, $"{type} has no protected constructor");
            Assert.NotNull(constructor.Invoke([]));
            Assert.DoesNotContain(type.GetMethods(), static m =>
                m is { IsStatic: false, IsVirtual: false } && m.DeclaringType != typeof(object)
            );
        }
    }

    [Theory]
    [InlineData("Manager:Dispatcher:AssignmentMessagesPerSecond", "0")]
    [InlineData("Consensus:TickInterval", "00:00:00")]
    [InlineData("Agent:MaxExecs", "-1")]
    [InlineData("Executor:MemoryBytes", "-1")]
    public async Task Option_FromTheConfiguration_IsValidatedAtTheStart(string key, string value)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection([new(key, value)]);
        builder.Services.Configure<SwarmManagerOptions>(builder.Configuration.GetSection("Manager"));
        builder.Services.Configure<ManagerConsensusOptions>(builder.Configuration.GetSection("Consensus"));
        builder.Services.Configure<SwarmAgentOptions>(builder.Configuration.GetSection("Agent"));
        builder.Services.Configure<InProcessExecutorOptions>(builder.Configuration.GetSection("Executor"));
        builder
            .Services.AddFixedIds()
            .AddSwarmNode(node => node.StateDirectory = _temporary.At("state"))
            .UseInProcessExecutor(static _ => { });
        using IHost host = builder.Build();

        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync(TestContext.Current.CancellationToken));

        Assert.Contains(key.Split(':')[^1], error.Message, StringComparison.Ordinal);
    }
}
