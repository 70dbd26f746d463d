// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Hosting;

namespace Swarm.DashboardPage.Tests;

/// <summary>
/// A no-op lifetime for the test web servers. The default lifetime handles SIGTERM, so after a timeout the tests would keep running without
/// their browser, which exits on the same signal.
/// </summary>
internal sealed class NoLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
