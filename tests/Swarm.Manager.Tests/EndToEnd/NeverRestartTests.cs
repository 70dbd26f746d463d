// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Manager.Tests.EndToEnd;

public sealed class NeverRestartTests
{
    [Theory]
    [InlineData(true, 1UL)]
    [InlineData(false, 7UL)]
    public void BatchJob_UpdatedScaledAndRolledBack_RunsAgainOnlyIfForcedOrCreatedAsInDocker(bool usesNeverRestart, ulong expectedRun)
    {
        var world = new ManagerWorld();
        ServiceBuilder job = ServiceBuilder.ReplicatedBatchJob("import").Image("import:1");
        ServiceSpec spec = usesNeverRestart ? job.NeverRestart() : job.Restart(RestartPolicy.Types.RestartCondition.None);
        world.Do(world.Mailbox, async () =>
        {
            await using var client = new SwarmClient(world.Local.Invoker, world.Mailbox.Time);
            await client.Services.CreateAsync(spec);

            await client.Services.EditAsync("import", static s => s.Annotations.Labels.Add("team", "data"));
            await client.Services.EditAsync("import", static s => s.ReplicatedJob.TotalCompletions++);
            await client.Services.UpdateAsync("import", static s => ServiceBuilder.From(s).Image("import:2").Build());
            await client.Services.EditAsync("import", static s => s.Task.ForceUpdate++);
            await client.Services.RollBackAsync("import");
            await client.Services.RollBackAsync("import");
            await client.Services.UpdateAsync("import", _ => spec);

            Assert.Equal(expectedRun, Assert.Single(world.State.All<Service>()).GetRun());
        });
    }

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
