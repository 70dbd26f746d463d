// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.Dashboard.Tests.Support;

namespace Swarm.Dashboard.Tests;

public sealed class SwarmDashboardOptionsTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(-1)]
    [InlineData(50)]
    public void Validate_TimeOutOfRange_IsRejectedWithTheNameOfTheOption(int days)
    {
        var stream = new SwarmDashboardOptions { MaxStreamTime = TimeSpan.FromDays(days) };
        var registry = new SwarmDashboardOptions { RegistryTimeout = TimeSpan.FromDays(days) };

        Assert.Contains("MaxStreamTime must be", Assert.Throws<ArgumentException>(stream.Validate).Message, StringComparison.Ordinal);
        Assert.Contains("RegistryTimeout must be", Assert.Throws<ArgumentException>(registry.Validate).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("admnis", null, "ChangePolicy is 'admnis'")]
    [InlineData(HeaderUsers.Operators, "raeders", "ArgumentsPolicy is 'raeders'")]
    public async Task Policy_ThatDoesNotExist_FailsAtStartup(string change, string? arguments, string message)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        DashboardApp.AddUsers(builder.Services.AddSingleton<SwarmClient>(static _ => throw new NotSupportedException()));
        await using WebApplication app = builder.Build();

        InvalidOperationException error = Assert.Throws<InvalidOperationException>(() =>
            app.MapSwarmDashboard(configure: options =>
            {
                options.ChangePolicy = change;
                options.ArgumentsPolicy = arguments;
            })
        );

        Assert.Contains(message, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Validate_LongestTime_WorksWithTimers()
    {
        var options = new SwarmDashboardOptions { MaxStreamTime = TimeSpan.FromDays(49) };

        options.Validate();

        using var limit = new CancellationTokenSource(options.MaxStreamTime, TimeProvider.System);
        Assert.False(limit.IsCancellationRequested);
    }
}
