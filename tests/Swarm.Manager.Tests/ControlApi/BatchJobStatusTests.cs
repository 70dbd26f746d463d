// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests which requests start a new run of a batch job.</summary>
public sealed class BatchJobStatusTests
{
    [Fact]
    public async Task Job_EachChange_StartsARun()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Service created = await harness.CreateServiceAsync(Job());
        Assert.Equal((0UL, true), (created.GetRun(), BatchJobRuns.HasStarted(created)));

        Service updated = (await harness.UpdateServiceAsync(created, static s => s.Task.Container.Image = "other")).Service;
        Assert.Equal((1UL, true), (updated.GetRun(), BatchJobRuns.HasStarted(updated)));

        Service rolledBack = (
            await harness.Control.UpdateService(
                new UpdateServiceRequest
                {
                    ServiceId = updated.Id,
                    ServiceVersion = updated.Meta.Version,
                    Spec = updated.Spec,
                    Rollback = UpdateServiceRequest.Types.Rollback.Previous,
                },
                harness.Context
            )
        ).Service;
        Assert.Equal((2UL, "nginx"), (rolledBack.GetRun(), rolledBack.Spec.Task.Container.Image));
        Assert.Null(rolledBack.UpdateStatus);
    }

    [Fact]
    public async Task Job_WithASchedule_StartsARunOnlyIfItIsForced()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        ServiceSpec spec = Job();
        BatchJobSchedule.Write(spec.Annotations, "0 0 1 1 *");
        Service created = await harness.CreateServiceAsync(spec);
        Assert.False(BatchJobRuns.HasStarted(created));

        Service updated = (await harness.UpdateServiceAsync(created, static s => s.Task.Container.Image = "other")).Service;
        Assert.False(BatchJobRuns.HasStarted(updated));

        Service forced = (await harness.UpdateServiceAsync(updated, static s => s.Task.ForceUpdate++)).Service;
        Assert.Equal((0UL, true), (forced.GetRun(), BatchJobRuns.HasStarted(forced)));

        Service again = (await harness.UpdateServiceAsync(forced, static s => s.Task.ForceUpdate++)).Service;
        Assert.Equal(1UL, again.GetRun());

        Service plain = (await harness.UpdateServiceAsync(again, static s => BatchJobSchedule.Remove(s.Annotations))).Service;
        Assert.Equal(1UL, plain.GetRun());
    }

    [Fact]
    public async Task Service_IsNoJob_HasNoStatus()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Service created = await harness.CreateServiceAsync(Specs.Service());
        Assert.Null(created.JobStatus);
        Assert.Null((await harness.UpdateServiceAsync(created, static s => s.Task.ForceUpdate++)).Service.JobStatus);
    }

    private static ServiceSpec Job()
    {
        ServiceSpec spec = Specs.Service("import");
        spec.ReplicatedJob = new ReplicatedJob { TotalCompletions = 1, MaxConcurrent = 1 };
        return spec;
    }
}
