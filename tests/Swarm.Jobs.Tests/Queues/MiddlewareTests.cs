// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;

namespace Swarm.Jobs.Tests;

/// <summary>Tests middleware around enqueue calls and handlers.</summary>
public sealed class MiddlewareTests : IDisposable
{
    private readonly List<string> _steps = [];
    private readonly ClaimWorld _world = new();

    private IEnumerable<string> Started => _world.Mails.Select(static run => run.To);

    public void Dispose() => _world.Dispose();

    // Hangfire#834, quartznet#2332
    [Fact]
    public void Tenant_FollowsTheJob_FromTheScopeOfTheCaller_IntoTheServicesOfTheHandler()
    {
        Start()
            .Call(0, static async c =>
            {
                await using AsyncServiceScope request = c.Services.CreateAsyncScope();
                request.ServiceProvider.GetRequiredService<Session>().Tenant = "acme";
                Assert.Null(request.ServiceProvider.GetRequiredService<CurrentJob>().Attempt);
                await request.ServiceProvider.GetRequiredService<IJobSchedules>().SetAsync("s", "@every 5s", new Letter("planned"));
                await request.ServiceProvider.GetRequiredService<IJobClient>().EnqueueAsync(new Letter("a"), CancellationToken.None);
            });

        _world.RunFor(6);

        Assert.Equal(["a for acme in acme", "planned for acme in acme"], Started);
        Assert.Equal(["outer", "inner", "disposed"], _steps.TakeLast(3));
    }

    [Fact]
    public void SlowMiddleware_DoesNotChangeTheOrderOfManyJobs_AndASingletonGetsAScope()
    {
        string[] names = [.. Enumerable.Range(0, 20).Select(static i => $"slow {(char)('a' + i)}")];

        Start().Call(0, c => c.Jobs.EnqueueManyAsync(names.Select(static name => new Letter(name)), static _ => new() { Group = "g" }));
        _world.RunFor(5);

        Assert.Equal(names.Select(static name => $"{name} for nobody in nobody"), Started);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ManyJobs_OneIsInvalid_OnlyThoseBeforeItAreStored_AndTheErrorNamesIt(bool hasMiddleware)
    {
        ClaimWorld world = Start(hasMiddleware);
        string[] names = ["slow a", "slow b", "slow\n", "slow d", "slow e"];

        ArgumentException error = Assert.Throws<ArgumentException>(() =>
            world.Call(0, c =>
                c.Jobs.EnqueueManyAsync(names.Select(static name => new Letter(name)), static job => new() { UniqueKey = job.To })
            )
        );
        _world.RunFor(5);

        Assert.StartsWith("The job at index 2 is invalid", error.Message, StringComparison.Ordinal);
        Assert.Equal(["slow a", "slow b"], Started.Select(static line => line[..6]).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Middleware_Throws_TheCallerGetsIt_OrTheAttemptFails()
    {
        Start();

        Assert.Throws<InvalidDataException>(() => _world.Call(0, static c => c.Jobs.EnqueueAsync(new Letter("rejected"))));
        Assert.Empty(_world.Claims("job/letter"));
        _world.Call(0, static c => c.Jobs.EnqueueAsync(new Letter("broken"), new() { UniqueKey = "a" }));
        _world.RunFor(1);

        Assert.Equal("InvalidDataException: in the attempt", Assert.Single(_world.Claims("job/letter")).Error);
        Assert.Empty(_world.Mails);
    }

    [Fact]
    public void Middleware_ReturnsNull_TheErrorNamesIt()
    {
        _world.Application = static node => node.AddJobMiddleware<Careless>().AddJob<Mail, MailHandler>();
        _world.Start(hosts: 1).Enqueue("a");
        _world.RunFor(1);

        Exception error = Assert.Throws<InvalidOperationException>(() => _world.Enqueue("null"));

        Assert.StartsWith("Careless.EnqueueAsync returned null", error.Message, StringComparison.Ordinal);
        Assert.Contains("Careless.HandleAsync returned null", _world.Find("a").Error!.Message, StringComparison.Ordinal);
    }

    private ClaimWorld Start(bool hasMiddleware = true)
    {
        _world.Application = node =>
            (hasMiddleware ? node.AddJobMiddleware<TenantMiddleware>().AddJobMiddleware<Inner>() : node)
                .AddJob<Letter, LetterHandler>()
                .Services.AddScoped<Session>()
                .AddSingleton(_steps);
        return _world.Start(hosts: 1);
    }

    private sealed record Letter(string To);

    private sealed class Session(List<string> steps) : IAsyncDisposable
    {
        public string Tenant { get; set; } = "nobody";

        public ValueTask DisposeAsync()
        {
            steps.Add("disposed");
            return ValueTask.CompletedTask;
        }
    }

    private sealed class TenantMiddleware(Session session, SimulatedMachine host, List<string> steps) : JobMiddleware
    {
        public override async Task<EnqueueResult> EnqueueAsync(
            EnqueueContext context,
            Func<EnqueueContext, CancellationToken, Task<EnqueueResult>> next,
            CancellationToken cancellationToken
        )
        {
            string to = ((Letter)context.Job).To;
            TimeSpan delay = TimeSpan.FromMilliseconds(to == "rejected" ? throw new InvalidDataException() : 'z' - to[^1]);
            TimeProvider time = host.Host.Time;
            await Task.Delay(delay, time, cancellationToken);
            context.Headers["tenant"] = session.Tenant;
            context.Options = context.Options with { Partition = session.Tenant };
            return await next(context, cancellationToken);
        }

        public override Task HandleAsync(
            JobContext context,
            Func<JobContext, CancellationToken, Task> next,
            CancellationToken cancellationToken
        )
        {
            steps.Add("outer");
            session.Tenant = context.Attempt.Headers["tenant"];
            return context.Job is Letter { To: "broken" }
                ? throw new InvalidDataException("in the attempt")
                : next(context, cancellationToken);
        }
    }

    private sealed class Careless : JobMiddleware
    {
        public override Task<EnqueueResult> EnqueueAsync(
            EnqueueContext context,
            Func<EnqueueContext, CancellationToken, Task<EnqueueResult>> next,
            CancellationToken cancellationToken
        ) => context.Options.UniqueKey == "null" ? Task.FromResult<EnqueueResult>(null!) : next(context, cancellationToken);

        public override Task HandleAsync(
            JobContext context,
            Func<JobContext, CancellationToken, Task> next,
            CancellationToken cancellationToken
        ) => null!;
    }

    private sealed class Inner(List<string> steps) : JobMiddleware
    {
        public override Task HandleAsync(
            JobContext context,
            Func<JobContext, CancellationToken, Task> next,
            CancellationToken cancellationToken
        )
        {
            steps.Add("inner");
            return next(context, cancellationToken);
        }
    }

    private sealed class LetterHandler(ClaimWorld world, SimulatedMachine host, Session session, CurrentJob current) : IJobHandler<Letter>
    {
        // The middleware runs before the handler is created.
        private readonly string _tenant = session.Tenant;

        public Task HandleAsync(Letter job, JobAttempt attempt, CancellationToken cancellationToken) =>
            new MailHandler(world, host).HandleAsync(
                new Mail($"{job.To} for {_tenant} in {current.Attempt!.Partition}"),
                attempt,
                cancellationToken
            );
    }
}
