// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting;

namespace Swarm.Aspire.Tests;

public sealed class EnvironmentOptionsTests
{
    // Otherwise the error would only surface after the deployment had changed the cluster.
    [Theory]
    [InlineData(0)]
    [InlineData(-1)]
    public void AddSwarmEnvironment_TimeoutNotGreaterThanZero_IsRejected(int seconds)
    {
        IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(
            new DistributedApplicationOptions { Args = [], DisableDashboard = true }
        );

        ArgumentOutOfRangeException error = Assert.Throws<ArgumentOutOfRangeException>(() =>
            builder.AddSwarmEnvironment("shop", options => options.Timeout = TimeSpan.FromSeconds(seconds))
        );

        Assert.Contains("Timeout", error.Message, StringComparison.Ordinal);
    }
}
