// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Docker.Tests;

/// <summary>Runs many containers concurrently on one engine.</summary>
public sealed class EngineFailureCrowdTests
{
    private const int Count = 200;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task CreateService_TwoHundredReplicasOnOneEngine_AllRunWithoutAnErrorAndAllGo()
    {
        await using EngineFailureCluster on = await EngineFailureCluster.StartAsync(new Swarm.Tests.Engines.PrivateEngineOptions());
        ServiceSpec spec = EngineFailureCluster.Spec("crowd", Count);
        var watch = Stopwatch.StartNew();

        Service service = await on.Client.Services.CreateAsync(spec, cancellationToken: Cancel);
        await on.UntilRunningAsync(service, Count, TestLimits.LongRun);
        TimeSpan started = watch.Elapsed;

        ClusterTask[] tasks = [.. on.Cluster.State.TasksByService(service.Id)];
        Assert.Equal(Count, tasks.Length);
        Assert.All(tasks, t => Assert.Equal("", t.Status.Err));
        await on.UntilContainersMatchAsync();

        watch.Restart();
        await on.Client.Services.RemoveAsync(service.Id, Cancel);
        await on.WaitUntilAsync("all tasks are deleted", state => !state.TasksByService(service.Id).Any(), TestLimits.LongRun);
        await on.UntilContainersMatchAsync();
        Assert.Empty(await on.Others[0].Containers.ListContainersAsync(new() { All = true }, Cancel));
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{Count} containers: all running after {started.TotalSeconds:0.0} s, all deleted after {watch.Elapsed.TotalSeconds:0.0} s"
        );
    }
}
