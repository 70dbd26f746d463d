// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Hosting.Tests.Claims;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests.Life;

/// <summary>The first manager loses its state directory, and is started with the options that once created the cluster.</summary>
public sealed class SecondClusterGuardTests : IDisposable
{
    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void NewCluster_CalledByItsFormerManagers_IsUnhealthy_AndAcceptsNoRequests() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] managers = await _world.StartAsync(machines);
            await managers[0].StopAsync();
            machines[0].Directory = MachineDirectory.Create();

            SwarmNode again = await _world.StartAsync(machines[0]);

            await _world.WaitUntilAsync("it notices the other cluster", () => again.Status.ManagerProblem.Length > 0);
            HealthCheckResult health = SwarmNodeHealthCheck.Check(again.Status, HealthStatus.Unhealthy);
            Assert.Equal(HealthStatus.Unhealthy, health.Status);
            Assert.StartsWith("this node has created a new cluster, but", health.Description, StringComparison.Ordinal);
            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
                again.Client.Networks.CreateAsync(NetworkBuilder.Overlay("inside"))
            );
            Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
        });

    [Fact]
    public void NewCluster_CalledByItsFormerManagers_StopsItsWork_AndAcceptsNoJobs()
    {
        using ClaimWorld world = new ClaimWorld().Start();
        SimulatedMachine host = world.Machines[0];
        world.Stop(host);
        host.Directory = MachineDirectory.Create();
        world.Start(host);

        world.Until(() => host.Node.Status.ManagerProblem.Length > 0);
        world.RunFor(10);

        SwarmException error = world.Fails(0, static c => c.Jobs.EnqueueAsync(new Mail("stray")));
        Assert.StartsWith("this node has created a new cluster, but", error.Message, StringComparison.Ordinal);
        Assert.Empty(world.Mails);
    }

    [Fact]
    public void OnlyHost_WithWork_CannotBeStoppedByAForgedCertificateLater()
    {
        using ClaimWorld world = new ClaimWorld().Start(hosts: 1);
        world.RunFor(3 * 60);
        SecondClusterGuard guard = world.Leader.Node.Manager!.SecondCluster;

        guard.OnRejected(new CertificateSubject(new string('a', 25), SwarmRoleNames.Manager, "forged"));

        Assert.Equal("", guard.Problem);
    }
}
