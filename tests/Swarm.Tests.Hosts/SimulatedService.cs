// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Hosting;

namespace Swarm.Tests.Hosts;

// Runs ExecuteAsync on the simulation thread, whereas BackgroundService would use the thread pool.
internal abstract class SimulatedService : BackgroundService
{
    private Task? _work;

    public override Task? ExecuteTask => _work;

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        _work = ExecuteAsync(cancellationToken);
        return Task.CompletedTask;
    }

    public override Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
