// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using Swarm.Jobs;

namespace Swarm.Hosting.Tests;

/// <summary>Tests <c>UseSwarmTestNode</c> as users do: with <see cref="WebApplicationFactory{TEntryPoint}"/> and a fake clock.</summary>
public sealed class TestNodeTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Fact]
    public Task Applications_WithTheSamePeersAndDirectory_AreReadyAndIndependent() =>
        Task.WhenAll(
            Enumerable
                .Range(0, 4)
                .Select(static number =>
                    Task.Run(async () =>
                    {
                        await using var shop = new Shop();
                        using HttpClient http = shop.CreateClient();

                        Assert.False(shop.Get<SwarmNode>().Lifecycle.Load.IsRunning);
                        Assert.True(shop.Get<SwarmNode>().Status.IsReady);
                        Assert.Equal("Healthy", await http.GetStringAsync(new Uri("/health", UriKind.Relative)));
                        Task<JobResult> mail = shop.Jobs.EnqueueAndWaitAsync(new Mail(number), new() { UniqueKey = "same" });
                        Assert.Equal($"mail {number}", (await mail.WaitAsync(TestLimits.Hang)).Text);
                    })
                )
        );

    [Fact]
    public async Task Delay_EndsExactlyByTheFakeClock()
    {
        await using var shop = new Shop();
        await shop.Jobs.EnqueueAsync(new Mail(1), new() { UniqueKey = "late", Delay = Day });
        await shop.Jobs.EnqueueAsync(new Mail(2), new() { UniqueKey = "early", Delay = Day - TimeSpan.FromMilliseconds(1) });

        shop.Clock.Advance(Day - TimeSpan.FromMilliseconds(1));
        await shop.Manager.WaitAsync("mail:early").WaitAsync(TestLimits.Hang);
        Assert.Equal(JobState.Waiting, (await shop.Manager.FindAsync("mail:late"))!.State);

        shop.Clock.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(["mail 2", "mail 1"], [await shop.NextAsync(), await shop.NextAsync()]);
    }

    [Fact]
    public async Task Retry_RunsAfterTheClockAdvances()
    {
        await using var shop = new Shop();
        await shop.Jobs.EnqueueAsync(new Mail(1, Failures: 1), new() { UniqueKey = "a" });
        await Eventually.TrueAsync("the attempt fails", async () => await shop.Manager.FindAsync("mail:a") is { Failures: 1 });

        shop.Clock.Advance(Day);

        Assert.Equal("mail 1", await shop.NextAsync());
    }

    [Theory]
    [InlineData(2000)]
    [InlineData(2100)]
    public async Task Schedule_RunsAtItsFakeTime(int year)
    {
        await using var shop = new Shop { HasSchedule = true };
        shop.Clock.SetUtcNow(new DateTimeOffset(year, 1, 1, 12, 0, 0, TimeSpan.Zero));
        using HttpClient http = shop.CreateClient();

        shop.Clock.Advance(Day);

        Assert.Equal("report", await shop.NextAsync());
    }

    [Fact]
    public async Task Schedule_ClockStopsAtTheOccurrence_TheRunCanBeAwaited()
    {
        await using var shop = new Shop { HasSchedule = true };
        using HttpClient http = shop.CreateClient();

        for (int day = 1; day <= 3; day++)
        {
            shop.Clock.SetUtcNow(new DateTimeOffset(2000, 1, day, 3, 30, 0, TimeSpan.Zero));
            await shop.Manager.WaitAsync($"report:2000-01-0{day}T03:30Z").WaitAsync(TestLimits.Hang);
            Assert.Equal("report", await shop.NextAsync());
        }
    }

    [Fact]
    public async Task OwnerOfAKey_IsReachedInTheTestServer()
    {
        await using var shop = new Shop();
        IKeySet<Tenant> tenants = shop.Get<IKeySet<Tenant>>();
        await tenants.AddAsync("acme");

        Assert.Equal("Healthy", await shop.Get<HttpClient>().GetStringAsync(tenants.GetUri("acme", "/health")));
    }

    [Fact]
    public async Task Clock_AdvancesByYears_TheHostLosesNothing()
    {
        await using var shop = new Shop();
        SwarmNode node = shop.Get<SwarmNode>();
        await using IClusterLock held = await shop.Get<IClusterLocks>().AcquireAsync("import");
        await shop.Get<IKeySet<Tenant>>().AddAsync("acme");
        Assert.Equal("tenant starts", await shop.NextAsync());
        IDataProtector protector = shop.Get<IDataProtectionProvider>().CreateProtector("login");
        string login = protector.Protect("ann");
        (ulong Term, object? Certificate) before = (node.Manager!.Writer.LeadingTerm, node.Credentials.Current);

        for (int year = 0; year < 30; year++)
        {
            await shop.Jobs.EnqueueAsync(new Mail(year), new() { Delay = 365 * Day });
            shop.Clock.Advance(365 * Day);
            Assert.Equal($"mail {year}", await shop.NextAsync());
        }

        Assert.False(held.Lost.IsCancellationRequested);
        Assert.Equal(before, (node.Manager.Writer.LeadingTerm, node.Credentials.Current));
        Assert.Equal("ann", protector.Unprotect(login));
        Assert.True(node.Status.IsReady);
    }

    [Fact]
    public void Application_HasNoNode_Throws() =>
        Assert.Throws<InvalidOperationException>(static () => new ServiceCollection().UseSwarmTestNode());

    private sealed record Mail(int Number, int Failures = 0);

    private sealed class Shop : WebApplicationFactory<Shop>
    {
        private readonly Channel<string> _events = Channel.CreateUnbounded<string>();

        public FakeTimeProvider Clock { get; } = new();

        public bool HasSchedule { get; init; }

        public IJobClient Jobs => Get<IJobClient>();

        public IJobManager Manager => Get<IJobManager>();

        public T Get<T>()
            where T : notnull => Services.GetRequiredService<T>();

        public Task<string> NextAsync() => _events.Reader.ReadAsync().AsTask().WaitAsync(TestLimits.Hang);

        protected override IHostBuilder CreateHostBuilder() => new HostBuilder().ConfigureServices(AddApplication);

        protected override void ConfigureWebHost(IWebHostBuilder builder) =>
            builder
                .UseContentRoot(AppContext.BaseDirectory)
                .Configure(static app => app.UseHealthChecks("/health"))
                .ConfigureTestServices(services => services.UseSwarmTestNode(Clock));

        private void AddApplication(IServiceCollection services)
        {
            services.AddSingleton(_events.Writer).AddFixedIds().AddHealthChecks().AddSwarmNode();
            services.AddHttpClient().AddServiceDiscovery().AddSwarmEndpoints();
            Runtime.ISwarmBuilder node = services
                .AddSwarmNode(static node =>
                {
                    node.StateDirectory = "/dev/null/shop";
                    node.Peers = ["shop-1.invalid", "shop-2.invalid", "shop-3.invalid"];
                    node.Secret = PeersTests.Secret;
                })
                .AddSharedDataProtection()
                .AddJob<Mail, MailHandler>(static job => job.Retry.Delay = TimeSpan.FromHours(1))
                .AddKeyedWork<Tenant>("tenant")
                .AddLocks();
            if (HasSchedule)
            {
                node.AddSchedule<Report>("report", cron: "30 3 * * *");
            }
        }
    }

    private sealed class MailHandler(ChannelWriter<string> events) : IJobHandler<Mail>
    {
        public async Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            attempt.SetResultText(attempt.Number > job.Failures ? $"mail {job.Number}" : throw new IOException("the server is busy"));
            await events.WriteAsync(attempt.Result.Text, cancellationToken);
        }
    }

    private sealed class Tenant(ChannelWriter<string> events) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => events.WriteAsync("tenant starts", CancellationToken.None).AsTask();

        public Task StopAsync(CancellationToken cancellationToken) => events.WriteAsync("tenant stops", CancellationToken.None).AsTask();
    }

    private sealed class Report(ChannelWriter<string> events) : IJobHandler
    {
        public Task HandleAsync(JobAttempt attempt, CancellationToken cancellationToken) =>
            events.WriteAsync("report", cancellationToken).AsTask();
    }
}
