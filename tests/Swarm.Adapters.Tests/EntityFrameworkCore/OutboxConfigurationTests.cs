// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Operations;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Swarm.EntityFrameworkCore.Tests;

/// <summary>Tests the outbox with the various ways that applications configure EF Core.</summary>
public sealed class OutboxConfigurationTests : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("outbox");
    private readonly ConcurrentQueue<string> _sent = new();
    private readonly AsyncLocal<string> _tenant = new();
    private readonly Faults _faults = new();
    private IHost _host = null!;
    private IServiceScope _request = null!;

    public async ValueTask DisposeAsync()
    {
        _request.Dispose();
        await _host.StopAsync();
        _host.Dispose();
        _folder.Delete(recursive: true);
    }

    // MassTransit#4474, #1519 and #4204
    [Theory]
    [InlineData("enqueued", false)]
    [InlineData("enqueued", true)]
    [InlineData("INSERT", false)]
    [InlineData("INSERT", true)]
    [InlineData("committing", false)]
    [InlineData("committing", true)]
    public async Task RetriedTransaction_EnqueuesOnce(string fault, bool clears)
    {
        Shop db = Create<Shop>(UseRetries);
        int attempt = 0;
        _faults.Next = fault;

        await db
            .Database.CreateExecutionStrategy()
            .ExecuteAsync(async () =>
            {
                if (clears)
                {
                    db.ChangeTracker.Clear();
                }

                await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
                await EnqueueAsync(db, $"attempt {++attempt}");
                _faults.Reach("enqueued");
                await db.SaveChangesAsync();
                await transaction.CommitAsync();
            });

        await AssertRunsAsync(db, "attempt 2");
    }

    // CAP#1076
    [Fact]
    public async Task UnknownCommitOutcome_SaveChangesIsRetried_TheJobRunsOnce()
    {
        Shop db = Create<Shop>(UseRetries);
        db.Database.AutoTransactionBehavior = AutoTransactionBehavior.Always;
        _faults.Next = "committed";

        await SaveAsync(db, "once");

        Assert.Equal(2, await db.Set<JobOutboxRow>().CountAsync());
        await AssertRunsAsync(db, "once");
    }

    [Theory]
    [InlineData("committing")]
    [InlineData("committed")]
    public async Task UnknownCommitOutcome_IsVerified_TheJobRunsOnce(string fault)
    {
        Shop db = Create<Shop>(UseRetries);
        db.Add(new Order(1));
        _faults.Next = fault;

        await db
            .Database.CreateExecutionStrategy()
            .ExecuteInTransactionAsync(
                async () =>
                {
                    await EnqueueAsync(db, "once");
                    await db.SaveChangesAsync(acceptAllChangesOnSuccess: false);
                },
                () => db.Set<Order>().AnyAsync()
            );
        db.ChangeTracker.AcceptAllChanges();

        await AssertRunsAsync(db, "once");
    }

    [Fact]
    public async Task RetriedDelegate_WithoutATransaction_IsRejected()
    {
        Shop db = Create<Shop>(UseRetries);

        await AssertRejectedAsync("BeginTransaction", () => db.Database.CreateExecutionStrategy().ExecuteAsync(() => SaveAsync(db, "a")));
    }

    // CAP#1378, wolverine#3744
    [Fact]
    public async Task RolledBackJob_NeverRuns_AndItsDataCannotBeSavedWithoutIt()
    {
        Shop db = Create<Shop>();
        var order = new Order(1);
        await using (await db.Database.BeginTransactionAsync())
        {
            db.Add(order);
            await EnqueueAsync(db, "rolled back");
        }

        await AssertRejectedAsync("ChangeTracker.Clear", () => db.SaveChangesAsync());
        db.Remove(order);

        await AssertRunsAsync(db);
    }

    [Fact]
    public async Task RollbackToSavepoint_DropsJobsSavedAfterIt_ButKeepsUnsavedOnes()
    {
        Shop db = Create<Shop>();
        await using (IDbContextTransaction transaction = await db.Database.BeginTransactionAsync())
        {
            await SaveAsync(db, "before");
            await transaction.CreateSavepointAsync("step");
            await SaveAsync(db, "rolled back");
            await EnqueueAsync(db, "unsaved");

            await transaction.RollbackToSavepointAsync("step");
            await db.SaveChangesAsync();
            await transaction.CommitAsync();
        }

        await AssertRunsAsync(db, "before", "unsaved");
    }

    [Fact]
    public async Task NonRelationalProvider_IsRejected()
    {
        Build(static swarm => AddOutbox<NonRelational>(swarm));
        await using var db = new NonRelational();

        await AssertRejectedAsync("requires a relational database, but NonRelational uses Documents", () => EnqueueAsync(db, "a"));
    }

    [Fact]
    public Task ModelWithoutTheOutboxTable_IsRejected() =>
        AssertRejectedAsync("Unmapped has no outbox table", () => EnqueueAsync(Create<Unmapped>(), "a"));

    [Fact]
    public async Task TenantDatabase_WithoutARelay_IsRejected()
    {
        Build(swarm => AddOutbox<Shop>(swarm).AddDbContext<Shop>(UseFile));

        await AssertRejectedAsync("database", () => SaveForTenantAsync("acme"));
    }

    // wolverine#2041, MassTransit#5944
    [Fact]
    public async Task TenantDatabases_AreRelayedAfterARestart_DespiteABrokenOne()
    {
        var tenants = new ConcurrentQueue<string>(["a-missing-folder/broken", "acme"]);
        Build(Configure);
        await SaveForTenantAsync("acme");
        _host.Dispose();
        Build(Configure);

        await _host.StartAsync();
        await Eventually.TrueAsync(() => _sent.Contains("acme"));
        await AssertRejectedAsync("UseTenants lists", () => SaveForTenantAsync("new"));
        tenants.Enqueue("new");
        await SaveForTenantAsync("new");

        await Eventually.TrueAsync(() => _sent.Contains("new"));
        await Eventually.TrueAsync(() => Get<OutboxState>().Problem?.Contains("broken", StringComparison.Ordinal) == true);

        void Configure(ISwarmBuilder swarm) =>
            swarm
                .AddJobOutbox<Shop>(outbox =>
                {
                    outbox.PollInterval = TimeSpan.FromMilliseconds(50);
                    outbox.UseTenants((_, _) => Task.FromResult<IEnumerable<string>>(tenants), (_, name) => _tenant.Value = name);
                })
                .Services.AddDbContext<Shop>(UseFile);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ModelWideConventionsAndOptions_LeaveTheJobIntact(bool usesProxies)
    {
        Conventional db = Create<Conventional>(options =>
            options
                .UseSnakeCaseNamingConvention()
                .UseLazyLoadingProxies(usesProxies)
                .UseChangeTrackingProxies(usesProxies)
                .UseQueryTrackingBehavior(QueryTrackingBehavior.NoTracking)
                .ConfigureWarnings(static warnings => warnings.Default(WarningBehavior.Throw))
        );
        db.ChangeTracker.AutoDetectChangesEnabled = false;

        await SaveAsync(db, "Zoë has a long name");

        Assert.Equal(
            ["mail"],
            await db.Database.SqlQuery<string>($"SELECT kind FROM swarm_job_outbox WHERE format_version = 1").ToListAsync()
        );
        await AssertRunsAsync(db, "Zoë has a long name");
    }

    [Fact]
    public async Task ConnectionRedirectedByAnInterceptor_IsRejectedBeforeTheCommit()
    {
        Shop db = Create<Shop>(options => options.AddInterceptors(new TenantRedirect(_tenant, _folder)));
        await SaveAsync(db, "not redirected");
        _tenant.Value = "acme";

        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(() => EnqueueAsync(db, "lost"));

        Assert.Contains("UseTenants", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Migration_CreatesTheTable_WithoutTheModelsLengthLimit()
    {
        Conventional db = Create<Conventional>();
        IRelationalModel model = db.GetService<IDesignTimeModel>().Model.GetRelationalModel();

        var table = (CreateTableOperation)Assert.Single(db.GetService<IMigrationsModelDiffer>().GetDifferences(null, model));

        Assert.Equal(["Id", "FormatVersion", "Kind", "JobKey", "Arguments", "Options", "Error"], table.Columns.Select(static c => c.Name));
        Assert.DoesNotContain(table.Columns, static column => column.MaxLength == 10);
    }

    [Fact]
    public Task LossyValueConverter_IsRejected() => AssertRejectedAsync("value converter", () => SaveAsync(Create<Shouting>(), "a"));

    // MassTransit#4470
    [Fact]
    public async Task PooledFactory_EveryLeaseDiscardsItsRolledBackJobs()
    {
        Build(swarm => AddOutbox<Shop>(swarm).AddPooledDbContextFactory<Shop>(UseFile));
        for (int lease = 0; lease < 4; lease++)
        {
            await using Shop pooled = await Get<IDbContextFactory<Shop>>().CreateDbContextAsync();
            await pooled.Database.EnsureCreatedAsync();
            await using (await pooled.Database.BeginTransactionAsync())
            {
                await EnqueueAsync(pooled, "rolled back");
            }

            await SaveAsync(pooled, $"{lease}");
            await EnqueueAsync(pooled, "unsaved");
        }

        await using Shop db = await Get<IDbContextFactory<Shop>>().CreateDbContextAsync();
        await AssertRunsAsync(db, "0", "1", "2", "3");
    }

    // MassTransit#4934 and #6152, CAP#614
    [Fact]
    public async Task TwoContexts_ShareATransaction_AndCommitOrRollBackTogether()
    {
        Build(swarm =>
        {
            AddOutbox<Shop>(swarm).AddDbContextPool<Shop>(UseFile);
            AddOutbox<Billing>(swarm).AddDbContextFactory<Billing>(UseFile);
        });
        Shop shop = Get<Shop>();
        await shop.Database.EnsureCreatedAsync();
        await Get<Billing>().GetService<IRelationalDatabaseCreator>().CreateTablesAsync();

        foreach (bool commits in new[] { false, true })
        {
            await using IDbContextTransaction transaction = await shop.Database.BeginTransactionAsync();
            await using var billing = new Billing(
                new DbContextOptionsBuilder<Billing>().UseSqlite(shop.Database.GetDbConnection()).Options
            );
            await billing.Database.UseTransactionAsync(transaction.GetDbTransaction());
            await SaveAsync(shop, $"shop {commits}");
            await SaveAsync(billing, $"billing {commits}");
            await (commits ? transaction.CommitAsync() : transaction.RollbackAsync());
        }

        await _host.StartAsync();
        await Eventually.TrueAsync(() => _sent.Count >= 2);
        Assert.Equal(["billing True", "shop True"], _sent.Order(StringComparer.Ordinal));
    }

    private static async Task AssertRejectedAsync(string words, Func<Task> call) =>
        Assert.Contains(words, (await Assert.ThrowsAsync<InvalidOperationException>(call)).Message, StringComparison.Ordinal);

    private static IServiceCollection AddOutbox<T>(ISwarmBuilder swarm)
        where T : DbContext => swarm.AddJobOutbox<T>(static outbox => outbox.PollInterval = TimeSpan.FromMilliseconds(50)).Services;

    private void UseFile(DbContextOptionsBuilder options) =>
        options.UseSqlite($"Data Source={Path.Combine(_folder.FullName, _tenant.Value ?? "main")}.db;Pooling=False");

    private void UseRetries(DbContextOptionsBuilder options) =>
        options.UseSqlite(static sqlite => sqlite.ExecutionStrategy(static d => new RetryTimeouts(d))).AddInterceptors(_faults);

    private void Build(Action<ISwarmBuilder> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        configure(builder.Services.AddSingleton(_sent).AddSwarmNode(static _ => { }).AddJob<Mail, MailHandler>());
        builder.Services.AddSingleton(TestIssuer.Instance).UseSwarmTestNode();
        _host = builder.Build();
        _request = _host.Services.CreateScope();
    }

    private T Create<T>(Action<DbContextOptionsBuilder>? configure = null)
        where T : DbContext
    {
        Build(swarm =>
            AddOutbox<T>(swarm)
                .AddDbContext<T>(options =>
                {
                    UseFile(options);
                    configure?.Invoke(options);
                })
        );
        Get<T>().Database.EnsureCreated();
        return Get<T>();
    }

    private T Get<T>()
        where T : notnull => _request.ServiceProvider.GetRequiredService<T>();

    private Task EnqueueAsync(DbContext db, string to) => Get<JobOutbox>().For(db).EnqueueAsync(new Mail(to), new() { Group = "g" });

    private async Task SaveAsync(DbContext db, string to)
    {
        await EnqueueAsync(db, to);
        await db.SaveChangesAsync();
    }

    private async Task SaveForTenantAsync(string tenant)
    {
        _tenant.Value = tenant;
        await using AsyncServiceScope scope = _host.Services.CreateAsyncScope();
        Shop db = scope.ServiceProvider.GetRequiredService<Shop>();
        await db.Database.EnsureCreatedAsync();
        await SaveAsync(db, tenant);
    }

    // The jobs share a group, so any unexpected one runs before the marker.
    private async Task AssertRunsAsync(DbContext db, params string[] expected)
    {
        await SaveAsync(db, "marker");
        await _host.StartAsync();
        await Eventually.TrueAsync(() => _sent.Contains("marker") && !db.Set<JobOutboxRow>().IgnoreQueryFilters().Any());
        Assert.Equal(expected.Append("marker"), _sent);
    }

    private sealed record Mail(string To);

    private sealed record Order(int Id);

    private sealed class Shop(DbContextOptions<Shop> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddJobOutbox().Entity<Order>();
    }

    private sealed class Billing(DbContextOptions<Billing> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddJobOutbox("billing_outbox");
    }

    private sealed class Unmapped(DbContextOptions<Unmapped> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Order>();
    }

    // IsRelational looks for a relational extension in the context's options, so empty options can stand in for a whole provider.
    private sealed class NonRelational : DbContext, IInfrastructure<IServiceProvider>, IServiceProvider
    {
        public override DatabaseFacade Database => new DocumentDatabase(this);

        IServiceProvider IInfrastructure<IServiceProvider>.Instance => this;

        object? IServiceProvider.GetService(Type serviceType) =>
            serviceType == typeof(IDbContextOptions) ? new DbContextOptionsBuilder().Options : null;
    }

    private sealed class DocumentDatabase(DbContext context) : DatabaseFacade(context)
    {
        public override string ProviderName => "Documents";
    }

    private sealed class Conventional(DbContextOptions<Conventional> options) : DbContext(options)
    {
        protected override void ConfigureConventions(ModelConfigurationBuilder configurationBuilder) =>
            configurationBuilder.Properties<string>().HaveMaxLength(10).AreUnicode(false).HaveConversion<Escaping>();

        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.AddJobOutbox().Entity<JobOutboxRow>().HasQueryFilter(row => row.Id < 0);
    }

    private sealed class Shouting(DbContextOptions<Shouting> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.AddJobOutbox().Entity<JobOutboxRow>().Property(r => r.Arguments).HasConversion(s => s.ToUpperInvariant(), s => s);
    }

    private sealed class Escaping() : ValueConverter<string, string>(text => "!" + text, stored => stored.Substring(1));

    private sealed class RetryTimeouts(ExecutionStrategyDependencies dependencies) : ExecutionStrategy(dependencies, 3, TimeSpan.Zero)
    {
        protected override bool ShouldRetryOn(Exception exception) => exception is TimeoutException;
    }

    private sealed class Faults : DbCommandInterceptor, IDbTransactionInterceptor
    {
        public string? Next { get; set; }

        public void Reach(string step)
        {
            if (step == Next)
            {
                Next = null;
                throw new TimeoutException();
            }
        }

        public override DbCommand CommandInitialized(CommandEndEventData eventData, DbCommand result)
        {
            Reach(result.CommandText.Split(' ')[0]);
            return result;
        }

        public ValueTask<InterceptionResult> TransactionCommittingAsync(
            DbTransaction transaction,
            TransactionEventData eventData,
            InterceptionResult result,
            CancellationToken cancellationToken = default
        )
        {
            Reach("committing");
            return ValueTask.FromResult(result);
        }

        public Task TransactionCommittedAsync(
            DbTransaction transaction,
            TransactionEndEventData eventData,
            CancellationToken cancellationToken = default
        )
        {
            Reach("committed");
            return Task.CompletedTask;
        }
    }

    private sealed class MailHandler(ConcurrentQueue<string> sent) : IJobHandler<Mail>
    {
        public Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            sent.Enqueue(job.To);
            return Task.CompletedTask;
        }
    }

    private sealed class TenantRedirect(AsyncLocal<string> tenant, DirectoryInfo folder) : DbConnectionInterceptor
    {
        public override ValueTask<InterceptionResult> ConnectionOpeningAsync(
            DbConnection connection,
            ConnectionEventData eventData,
            InterceptionResult result,
            CancellationToken cancellationToken = default
        )
        {
            if (tenant.Value is { } name)
            {
                connection.ConnectionString = $"Data Source={Path.Combine(folder.FullName, name)};Pooling=false";
            }

            return new(result);
        }
    }
}
