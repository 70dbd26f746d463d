// SPDX-License-Identifier: Apache-2.0
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.EntityFrameworkCore;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Swarm.Tests.Hosts;

// Enqueues jobs through the outbox of an intermittently unavailable database. SQLite completes every call synchronously, which keeps runs
// deterministic.
internal sealed partial class SimulatedShop
{
    // The deduplication window. After it, a row that a failed relay never deleted may be enqueued again.
    private static readonly TimeSpan OutboxRetention = TimeSpan.FromMinutes(5);

    private readonly Dictionary<string, DateTimeOffset> _commitTimes = [];
    private DbContextOptions<Ledger>? _database;
    private DateTimeOffset _databaseDownUntil;

    public void AddOutboxTo(ISwarmBuilder node)
    {
        _database ??= CreateDatabase();
        node.AddJobOutbox<Ledger>(static outbox => outbox.PollInterval = TimeSpan.FromSeconds(5));
        node.Services.AddScoped(_ => loop.Now < _databaseDownUntil ? throw new IOException("the database is down") : new Ledger(_database));
        node.Services.AddHostedService<Accountant>();
    }

    private static DbContextOptions<Ledger> CreateDatabase()
    {
        var connection = new SqliteConnection("Data Source=:memory:");
        connection.Open();
        DbContextOptions<Ledger> options = new DbContextOptionsBuilder<Ledger>()
            .UseSqlite(connection)
            .UseLoggerFactory(NullLoggerFactory.Instance)
            .Options;
        using var ledger = new Ledger(options);
        ledger.Database.EnsureCreated();
        return options;
    }

    private void OnCommittedJobStarted(JobAttempt attempt)
    {
        if (!WasClockSet && loop.Now - _commitTimes[attempt.JobId] < OutboxRetention)
        {
            RequireOneJob($"the outbox row for {attempt.JobId}", attempt);
        }
    }

    private sealed class Ledger(DbContextOptions<Ledger> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddJobOutbox();
    }

    private sealed class Accountant(Branch branch, JobOutbox outbox, IHostApplicationLifetime lifetime) : SimulatedService
    {
        private readonly SimulatedShop _shop = branch.Shop;

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            while (true)
            {
                await branch.WorkAsync(15, lifetime.ApplicationStopping);
                DateTimeOffset now = branch.Host.Loop.Now;
                if (_shop.IsOpen && now >= _shop._databaseDownUntil)
                {
                    await BookAsync(commits: !branch.OneIn(4));
                    _shop._databaseDownUntil = branch.OneIn(8) ? now + branch.UpTo(20) : default;
                }
            }
        }

        private async Task BookAsync(bool commits)
        {
            await using var ledger = new Ledger(_shop._database!);
            await using IDbContextTransaction transaction = await ledger.Database.BeginTransactionAsync();
            EnqueueResult job = await outbox.For(ledger).EnqueueAsync(new Step(commits ? StepKind.Committed : StepKind.RolledBack));
            await ledger.SaveChangesAsync();
            if (commits)
            {
                await transaction.CommitAsync();
                _shop._commitTimes[job.Id] = branch.Host.Loop.Now;
                _shop._expected.Add(job.Id);
            }
        }
    }
}
