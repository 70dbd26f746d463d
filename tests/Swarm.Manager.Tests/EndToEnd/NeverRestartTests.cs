// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Manager.Tests.EndToEnd;

public sealed class NeverRestartTests
{
    [Fact]
    public void BatchJob_UnchangedUpdateOrTaskRemoval_DoesNotRunAgain()
    {
        var world = new ManagerWorld();
        ServiceSpec spec = ServiceBuilder.ReplicatedBatchJob("import").Image("import:1").NeverRestart();
        world.Do(world.Mailbox, async () =>
        {
            await using var client = new SwarmClient(world.Local.Invoker, world.Mailbox.Time);
            await client.Services.CreateAsync(spec);
            string taskId = Assert.Single(world.State.All<ClusterTask>()).Id;

            await client.Services.UpdateAsync("import", _ => spec);
            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => client.Tasks.RemoveAsync(taskId));

            Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
            Assert.Equal(taskId, Assert.Single(world.State.All<ClusterTask>()).Id);
            await client.Services.UpdateAsync("import", static s => s.WithTask(s.Task.WithForceUpdate(1)));
            Assert.Equal(1UL, Assert.Single(world.State.All<Service>()).GetRun());
        });
    }
}
