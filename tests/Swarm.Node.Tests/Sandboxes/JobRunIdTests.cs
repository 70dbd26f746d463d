// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Runtime;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

public sealed class JobRunIdTests
{
    [Fact]
    public void RunId_OfAFailedJob_IsRememberedUntilTheJobIsDeleted()
    {
        using var world = new JobWorld();
        IServiceProvider services = world.Machines[0].Program.Services;
        EnqueueResult job = world.Call(_ => services.GetRequiredService<IJobClient>().EnqueueAsync(new Report()));
        world.RunFor(30);

        Assert.NotEqual("", Tombstone().JobResourceId);
        var error = Assert.Throws<SwarmException>(() => world.Run(ReportHandler.Run, "report"));
        MessageAssert.Mentions(error.Message, "exit code 3");
        world.Call(() => services.GetRequiredService<IJobManager>().DeleteAsync(job.Id));
        world.RunFor(5);
        Assert.Equal("", Tombstone().JobResourceId);

        Api.Ext.SandboxRecord Tombstone() =>
            Manager.SandboxRecords.Find(world.State, Manager.SandboxRecords.GetKey("report")) is { IsTombstone: true } found
                ? found
                : throw new InvalidOperationException("There is no tombstone.");
    }

    private sealed record Report;

    private sealed class ReportHandler(SwarmClient swarm) : IJobHandler<Report>
    {
        public static RunBuilder Run { get; } = BoxRun.Command("sleep", "1").KeepResult(Seconds(5));

        public async Task HandleAsync(Report job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            await swarm.RunAsync(Run, new RunOptions { Id = "report" }, cancellationToken);
            throw new PermanentJobException("the report could not be sent");
        }
    }

    private sealed class JobWorld : SandboxWorld
    {
        public JobWorld()
            : base(seed: 1, keepsLogs: true, managers: 1) => StartAll();

        protected override void Configure(ISwarmBuilder node, SandboxMachine machine)
        {
            base.Configure(node, machine);
            node.AddJob<Report, ReportHandler>();
        }
    }
}
