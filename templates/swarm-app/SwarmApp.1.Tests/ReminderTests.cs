using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Swarm.Jobs;
using Xunit;

namespace SwarmApp._1.Tests;

public sealed class ReminderTests
{
    [Fact]
    public async Task Handler_WithoutACluster_SendsTheReminder()
    {
        var attempt = new JobAttempt();

        await new ReminderHandler().HandleAsync(new SendReminder(Order: 7), attempt, TestContext.Current.CancellationToken);

        Assert.Equal("sent the reminder for order 7", attempt.Result.Text);
    }

    [Fact]
    public async Task Application_ADayAfterAnOrder_SendsTheReminder()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        var clock = new FakeTimeProvider();
        await using var factory = new WebApplicationFactory<Program>();
        var app = factory.WithWebHostBuilder(web => web.ConfigureTestServices(services => services.UseSwarmTestNode(clock)));
        using var http = app.CreateClient();
        var jobs = app.Services.GetRequiredService<IJobManager>();

        using var response = await http.PostAsync("/orders/7", content: null, cancellationToken);
        var id = await response.Content.ReadAsStringAsync(cancellationToken);
        var waiting = await jobs.FindAsync(id, cancellationToken);
        Assert.Equal(JobState.Waiting, waiting?.State);

        clock.Advance(TimeSpan.FromDays(1));

        var result = await jobs.WaitAsync(id, cancellationToken);
        Assert.Equal("sent the reminder for order 7", result.Text);
    }
}
