// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Rpc;
using Swarm.Runtime;

namespace Swarm.Jobs.Tests;

/// <summary>Tests what simulations lack: threads, logging scopes and configuration.</summary>
public sealed class RealHostJobTests : IDisposable
{
    private static readonly AsyncLocal<string?> Ambient = new();

    private readonly TemporaryDirectory _temporary = new();
    private readonly ScopeReader _log = new();

    public void Dispose()
    {
        _log.Dispose();
        _temporary.Dispose();
    }

    // bullmq#3056, Hangfire#2409
    [Fact]
    public async Task SynchronousHandlers_AllBlockAtOnce_OutsideOfThePool_WithTheScopeOfTheirJob()
    {
        const int Count = 60;
        using var allRun = new CountdownEvent(Count);
        using IHost host = Build(node =>
            node.AddJob<Work, Blocker>(static job => job.UseDedicatedThreads = true)
                .AddJobQueue("default", static queue => queue.Concurrency = Count)
                .AddJobMiddleware<Yielder>()
                .Services.AddSingleton(allRun)
        );
        await host.StartAsync();
        IJobClient jobs = host.Services.GetRequiredService<IJobClient>();

        JobResult[] results = await Task.WhenAll(
            Enumerable.Range(0, Count).Select(i => jobs.EnqueueAndWaitAsync(new Work(), new() { UniqueKey = $"{i}" }))
        );

        Assert.All(results, static result => Assert.Equal("pool: False, ambient: ", result.Text));
        Assert.Contains("JobQueue=default JobId=work:7 JobAttempt=1 JobKind=work", _log.Scopes);
        await host.StopAsync();
    }

    [Theory]
    [InlineData("Work")]
    [InlineData("work")]
    [InlineData("")]
    public void NamedOptions_IgnoreCase_AndThoseWithoutANameAreDefaults(string name)
    {
        using IHost host = Build(node =>
            node.AddJob<Work, Blocker>(static job => job.MaxJobs = 5)
                .Services.Configure<JobOptions>(name, static job => job.Retry.MaxRetries = 1)
                .Configure<JobOptions>(static job => job.MaxJobs = 9)
        );

        Assert.True(GetOptions(host) is { Retry.MaxRetries: 1, MaxJobs: 5 });
    }

    [Theory]
    [InlineData("Default")]
    [InlineData("")]
    public void NamedQueueOptions_IgnoreCase_AndThoseWithoutANameAreDefaults(string name)
    {
        using IHost host = Build(node =>
            node.AddJob<Work, Blocker>().Services.Configure<JobQueueOptions>(name, static queue => queue.Concurrency = 1)
        );

        Assert.Equal(1u, host.Services.GetServices<ClaimWork>().Single().Offer.Concurrency);
    }

    [Fact]
    public void NamedOptions_ForAnUnknownName_StopTheStart()
    {
        using IHost host = Build(static node =>
            node.AddJob<Work, Blocker>("payments").Services.Configure<JobOptions>("Work", static _ => { })
        );

        Assert.EndsWith(
            "Use payments.",
            Assert.Throws<OptionsValidationException>(() => GetOptions(host)).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Options_ChangeAfterTheStart_HaveNoEffect()
    {
        JobOptions captured = null!;
        using IHost host = Build(node => node.AddJob<Work, Blocker>(job => captured = job));
        JobOptions used = GetOptions(host);

        (captured.Timeout, captured.Retry.MaxRetries) = (TimeSpan.Zero, 0);

        Assert.True(used is { Timeout: null, Retry.MaxRetries: 32 });
    }

    [Fact]
    public void Read_KnowsEachOption()
    {
        JobOptions options = Read(("timeout", "30s"), ("Retry:Delays", "1s,00:02:00"), ("Queue", "media"), ("FormerNames", "a,b"));
        JobQueueOptions queue = ReadQueue(("Limits:RatePerPartition", "5/1m"));

        Assert.Equal("media", options.Queue);
        Assert.Equal(["a", "b"], options.FormerNames);
        Assert.True(Read(("MaxConcurrency", "2"), ("Priority", "-7")) is { MaxConcurrency: 2, Priority: -7 });
        Assert.Equal(
            [30, 1, 120, 60],
            new[]
            {
                options.Timeout!.Value,
                options.Retry.Delays[0],
                options.Retry.Delays[1],
                queue.Limits.RatePerPartition!.Period,
            }.Select(static t => t.TotalSeconds)
        );
        IEnumerable<string> jobPaths = GetPaths<JobOptions>("").Concat(GetPaths<JobRetryOptions>("Retry:"));
        IEnumerable<string> queuePaths = GetPaths<JobQueueOptions>("").Concat(GetPaths<JobLimitOptions>("Limits:"));
        Assert.All(jobPaths.Except(["Queue", "FormerNames", "Retry:DelayGenerator"]), static path => IsKnown(() => Read((path, "?"))));
        Assert.All(queuePaths, static path => IsKnown(() => ReadQueue((path, "?"))));

        static IEnumerable<string> GetPaths<T>(string prefix) =>
            typeof(T).GetProperties().Where(static p => p.SetMethod is { IsPublic: true }).Select(p => prefix + p.Name);

        static void IsKnown(Action read) =>
            Assert.DoesNotContain("is unknown", Assert.Throws<SwarmException>(read).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("MaxRetries", "0", "Use Retry:MaxRetries")]
    [InlineData("RetryDelay", "5s", "Use Retry:Delay")]
    [InlineData("Timeout", "30", "such as 90s")]
    public void Read_AWrongKeyOrValue_SaysWhatToDo(string key, string value, string expected) =>
        Assert.Contains(expected, Assert.Throws<SwarmException>(() => Read((key, value))).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("MaxConcurrency", "5", "Use Limits:MaxConcurrency")]
    [InlineData("Limits:Rate", "5", "such as 5/1s")]
    public void ReadQueue_AWrongKeyOrValue_SaysWhatToDo(string key, string value, string expected) =>
        Assert.Contains(expected, Assert.Throws<SwarmException>(() => ReadQueue((key, value))).Message, StringComparison.Ordinal);

    [Fact]
    public void Variable_WithOneUnderscore_StopsTheStart()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["Swarm_Peers"] = "a,b,c";
        builder.Services.AddSwarmNode(builder.Configuration.GetSection("Swarm")).AddLocks();
        using IHost host = builder.Build();

        Assert.Contains(
            "Use Swarm__Peers",
            Assert.Throws<SwarmException>(host.Services.GetRequiredService<SwarmNode>).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void LeaderOnlyWork_IsAlsoAHostedService_StopsTheStart()
    {
        using IHost host = Build(static node => node.AddLeaderOnly<Billing>().Services.AddHostedService<Billing>());

        Assert.EndsWith(
            "Remove AddHostedService.",
            Assert.Throws<InvalidOperationException>(() => GetOptions(host)).Message,
            StringComparison.Ordinal
        );
    }

    private static JobOptions GetOptions(IHost host) => host.Services.GetServices<ClaimWork>().OfType<JobWork>().Single().Options;

    private static JobOptions Read(params (string Key, string Value)[] keys)
    {
        var options = new JobOptions();
        options.Bind(ToConfiguration(keys));
        return options;
    }

    private static JobQueueOptions ReadQueue(params (string Key, string Value)[] keys)
    {
        var options = new JobQueueOptions();
        options.Bind(ToConfiguration(keys));
        return options;
    }

    private static IConfiguration ToConfiguration((string Key, string Value)[] keys) =>
        new ConfigurationBuilder().AddInMemoryCollection(keys.ToDictionary(static k => k.Key, static k => (string?)k.Value)).Build();

    private IHost Build(Action<ISwarmBuilder> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(_log);
        add(
            builder
                .Services.AddSingleton<CertificateIssuer>(TestIssuer.Instance)
                .AddSwarmNode(node => node.StateDirectory = _temporary.At("node"))
        );
        return builder.Build();
    }

    private sealed record Work;

    private sealed class Billing : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.CompletedTask;
    }

    private sealed class Yielder : JobMiddleware
    {
        public override async Task HandleAsync(
            JobContext context,
            Func<JobContext, CancellationToken, Task> next,
            CancellationToken cancellationToken
        )
        {
            await Task.Yield();
            await next(context, cancellationToken);
        }
    }

    private sealed class Blocker(IServiceProvider services, ILogger<Blocker> logger) : IJobHandler<Work>
    {
        public Task HandleAsync(Work job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            attempt.SetResultText($"pool: {Thread.CurrentThread.IsThreadPoolThread}, ambient: {Ambient.Value}");
            Ambient.Value = attempt.JobId;
            logger.Log(LogLevel.Warning, default, "blocks", null, static (text, _) => text);
            CountdownEvent allRun = services.GetRequiredService<CountdownEvent>();
            allRun.Signal();
            return allRun.Wait(TestLimits.Hang, cancellationToken) ? Task.CompletedTask : throw new PermanentJobException();
        }
    }

    private sealed class ScopeReader : ILoggerProvider, ILogger, ISupportExternalScope
    {
        private IExternalScopeProvider? _scopes;

        public ConcurrentQueue<string> Scopes { get; } = new();

        public void SetScopeProvider(IExternalScopeProvider scopeProvider) => _scopes = scopeProvider;

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) =>
            _scopes?.ForEachScope(
                static (scope, lines) =>
                    lines.Enqueue(
                        string.Join(
                            ' ',
                            (scope as IEnumerable<KeyValuePair<string, object?>> ?? []).Select(static p => $"{p.Key}={p.Value}")
                        )
                    ),
                Scopes
            );

        public void Dispose() { }
    }
}
