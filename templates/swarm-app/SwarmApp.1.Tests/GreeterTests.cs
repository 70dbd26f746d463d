using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Swarm.Testing;
using Xunit;

namespace SwarmApp._1.Tests;

public sealed class GreeterTests
{
    [Fact]
    public async Task Greeter_NodeLost_AllReplicasRunOnOtherNodes()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        await using var cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = 3,
                Time = new FakeTimeProvider(),
                ConfigureNode = node => node.AddReplicated<Greeter>("greeter", replicas: 3),
            },
            cancellationToken
        );
        await cluster.ConvergeAsync(cancellationToken: cancellationToken);

        var lost = cluster.Leader;
        await cluster.KillAsync(lost, cancellationToken);
        await cluster.ConvergeAsync(cancellationToken: cancellationToken);

        var tasks = await cluster.Client.Tasks.ListAsync(cancellationToken: cancellationToken);
        var replicas = tasks.Where(task => task.DesiredState == Swarm.Api.TaskState.Running).ToList();
        Assert.Equal(3, replicas.Count);
        Assert.DoesNotContain(replicas, task => task.NodeId == lost.Id);
    }
}
