using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Swarm.Testing;
using Xunit;

namespace SwarmApp._1.Tests;

public sealed class GreeterTests
{
    [Fact]
    public async Task Greeter_ANodeIsLost_AllCopiesRunOnOtherNodes()
    {
        await using var cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = 3,
                Time = new FakeTimeProvider(),
                ConfigureNode = node => node.AddWork<Greeter>("greeter", replicas: 3),
            }
        );
        await cluster.ConvergeAsync();

        var lost = cluster.Leader;
        await cluster.KillAsync(lost);
        await cluster.ConvergeAsync();

        var copies = (await cluster.Client.Tasks.ListAsync()).Where(task => task.DesiredState == Swarm.Api.TaskState.Running).ToList();
        Assert.Equal(3, copies.Count);
        Assert.DoesNotContain(copies, task => task.NodeId == lost.Id);
    }
}
