// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Hosting;

namespace Swarm.DashboardPage.Tests;

/// <summary>
/// The lifetime of the web servers of the tests. The usual lifetime handles SIGTERM. After a timeout, the tests would then continue without
/// their browser, which ends at the same signal.
/// </summary>
internal sealed class NoLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
